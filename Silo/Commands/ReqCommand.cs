using System.CommandLine;
using System.Text.Json;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou req</c>: sends a request and shows the answer.</summary>
internal sealed class ReqCommand(MessagingConsole console)
{
    public const string Name = "req";

    private readonly Argument<string> _subject = new("subject") { Description = "Subject of the request" };
    private readonly Argument<string?> _message = new("message")
    {
        Description = "Request (default: standard input)",
        DefaultValueFactory = static _ => null,
    };
    private readonly Option<NatsHeaders?> _headers = HeaderOption.Create();
    private readonly Option<bool> _fails = new("--fail") { Description = "Exit with 1 if the answer is an error of JetStream or of a service" };

    public Command Create()
    {
        var command = console.Extend(new Command(Name, "Send a request and show the answer") { _subject, _message, _headers, _fails });
        command.SetAction((parse, cancellation) => console.ExecuteAsync(parse, (nats, ending) => RequestAsync(parse, nats, ending), cancellation));
        return command;
    }

    private static bool IsError(NatsMsg<byte[]> answer)
    {
        if (answer.Headers is { } headers && (headers.Code >= 400 || headers.ContainsKey("Nats-Service-Error")))
        {
            return true;
        }

        try
        {
            using var json = JsonDocument.Parse(answer.Data);
            return json.RootElement is { ValueKind: JsonValueKind.Object } root && root.TryGetProperty("error", out var error)
                && error.ValueKind == JsonValueKind.Object;
        }
        catch (JsonException)
        {
            // An answer need not be JSON.
            return false;
        }
    }

    private async Task<int> RequestAsync(ParseResult parse, NatsConnection nats, CancellationToken cancellation)
    {
        var subject = parse.GetValue(_subject)!;
        var message = await PubCommand.ReadMessageAsync(parse.GetValue(_message), cancellation);
        try
        {
            var answer = await nats.RequestAsync<byte[], byte[]>(
                subject,
                message,
                parse.GetValue(_headers),
                replyOpts: new NatsSubOpts { Timeout = nats.Opts.RequestTimeout, ThrowIfNoResponders = true },
                cancellationToken: cancellation);
            await console.Output.WriteLineAsync(PayloadText.Of(answer.Data), CancellationToken.None);
            return parse.GetValue(_fails) && IsError(answer) ? AdminExitCode.Refused : AdminExitCode.Done;
        }
        catch (NatsNoRespondersException)
        {
            return await console.FailAsync($"No responders on {subject}.", AdminExitCode.Refused);
        }
        catch (NatsNoReplyException)
        {
            return await console.FailAsync($"No answer within {nats.Opts.RequestTimeout.TotalSeconds} seconds.", AdminExitCode.Unavailable);
        }
    }
}
