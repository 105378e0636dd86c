using System.CommandLine;
using System.Text;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou pub</c>: publishes one message.</summary>
internal sealed class PubCommand(MessagingConsole console)
{
    public const string Name = "pub";

    private readonly Argument<string> _subject = new("subject") { Description = "Subject, or with --channel the name of a channel" };
    private readonly Argument<string?> _message = new("message")
    {
        Description = "Message (default: standard input)",
        DefaultValueFactory = static _ => null,
    };
    private readonly Option<bool> _channel = new("--channel")
    {
        Description = "Publish to a channel; the command returns when the message is stored",
        Arity = ArgumentArity.Zero,
    };
    private readonly Option<NatsHeaders?> _headers = HeaderOption.Create();

    public Command Create()
    {
        var command = console.Extend(new Command(Name, "Publish a message") { _subject, _message, _headers, _channel, console.Cluster });
        command.Validators.Add(line =>
        {
            if (line.GetResult(_headers) is not null && line.GetResult(_channel) is { Implicit: false })
            {
                line.AddError("The messages of a channel have no headers: leave out -H or --channel.");
            }
        });
        command.SetAction((parse, cancellation) => console.ExecuteAsync(parse, (nats, ending) => PublishAsync(parse, nats, ending), cancellation));
        return command;
    }

    /// <summary>The message from the command line, or else all of standard input.</summary>
    public static async Task<byte[]> ReadMessageAsync(string? message, CancellationToken cancellation)
    {
        if (message is not null)
        {
            return Encoding.UTF8.GetBytes(message);
        }

        using var content = new MemoryStream();
        await using var input = Console.OpenStandardInput();
        await input.CopyToAsync(content, cancellation);
        return content.ToArray();
    }

    private async Task<int> PublishAsync(ParseResult parse, NatsConnection nats, CancellationToken cancellation)
    {
        var subject = parse.GetValue(_subject)!;
        var message = await ReadMessageAsync(parse.GetValue(_message), cancellation);
        if (parse.GetValue(_channel))
        {
            await using var channels = await console.OpenChannelsAsync(parse, nats, clientId: null, cancellation);
            await channels.PublishAsync(subject, message, cancellationToken: cancellation);
            await console.Output.WriteLineAsync($"Stored {message.Length} bytes in channel {PayloadText.Escape(subject)}", CancellationToken.None);
        }
        else
        {
            await nats.PublishAsync(subject, message, parse.GetValue(_headers), cancellationToken: cancellation);
            await nats.PingAsync(cancellation);
            console.ReportLater($"Published {message.Length} bytes to {PayloadText.Escape(subject)}");
        }

        return AdminExitCode.Done;
    }
}
