using System.CommandLine;
using Bayou.Client;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou sub</c>: shows messages as they come.</summary>
internal sealed class SubCommand
{
    public const string Name = "sub";

    private readonly MessagingConsole _console;
    private readonly Argument<string> _subject = new("subject")
    {
        Description = "Subject, with or without wildcards, or with --channel the name of a channel",
    };
    private readonly Option<bool> _channel = new("--channel") { Description = "Subscribe to a channel", Arity = ArgumentArity.Zero };
    private readonly Option<string?> _queue = new("--queue")
    {
        Description = "Share the messages with the other members of this queue group",
        HelpName = "name",
    };
    private readonly Option<string?> _durable = new("--durable")
    {
        Description = "With --channel: durable name, which continues where it was",
        HelpName = "name",
    };
    private readonly Option<bool> _fromStart = new("--from-start") { Description = "With --channel: begin with the first message", Arity = ArgumentArity.Zero };
    private readonly Option<string?> _client = new("--client")
    {
        Description = "With --channel: client id, to which a durable belongs (default: from the durable name)",
        HelpName = "id",
    };
    private readonly Option<long?> _count = new("--count") { Description = "Number of messages after which the command ends" };

    public SubCommand(MessagingConsole console)
    {
        _console = console;
        foreach (var option in (Option[])[_durable, _fromStart, _client])
        {
            option.Validators.Add(result =>
            {
                if (!result.Implicit && result.GetResult(_channel) is null or { Implicit: true })
                {
                    result.AddError($"{option.Name} needs --channel.");
                }
            });
        }
    }

    public Command Create()
    {
        var command = _console.Extend(new Command(Name, "Subscribe and show messages")
        {
            _subject, _channel, _queue, _durable, _fromStart, _client, _count, _console.Cluster,
        });
        command.SetAction((parse, cancellation) => _console.ExecuteAsync(
            parse, (nats, ending) => parse.GetValue(_channel) ? ReadChannelAsync(parse, nats, ending) : ReadSubjectAsync(parse, nats, ending), cancellation));
        return command;
    }

    /// <summary>A message of a channel in one line.</summary>
    public static string Describe(ChannelMessage<byte[]> message)
    {
        var again = message.RedeliveryCount > 0 ? $" again: {message.RedeliveryCount}" : "";
        var place = FormattableString.Invariant($"{message.Sequence} {message.Timestamp:yyyy-MM-dd HH:mm:ss.fff}Z{again}");
        return $"[{PayloadText.Escape(message.Channel)} {place}] {PayloadText.Of(message.Payload.Span)}";
    }

    /// <summary>A client id that is the same on every run; characters not allowed in an id become hyphens.</summary>
    internal static string ClientIdFor(string durable) =>
        $"bayou-{string.Concat(durable.Select(static character => char.IsAsciiLetterOrDigit(character) || character == '_' ? character : '-'))}";

    private async Task<int> ReadSubjectAsync(ParseResult parse, NatsConnection nats, CancellationToken cancellation)
    {
        var subject = parse.GetValue(_subject)!;
        await using var subscription = await nats.SubscribeCoreAsync<byte[]>(subject, parse.GetValue(_queue), cancellationToken: cancellation);
        await nats.PingAsync(cancellation);
        await ListenAsync(subject);
        var left = parse.GetValue(_count);
        await foreach (var message in subscription.Msgs.ReadAllAsync(cancellation))
        {
            var headers = string.Concat((message.Headers ?? []).Select(static header => $" {header.Key}: {header.Value}"));
            await _console.Output.WriteLineAsync($"[{PayloadText.Escape(message.Subject + headers)}] {PayloadText.Of(message.Data)}", CancellationToken.None);
            if (--left == 0)
            {
                break;
            }
        }

        return AdminExitCode.Done;
    }

    private async Task<int> ReadChannelAsync(ParseResult parse, NatsConnection nats, CancellationToken cancellation)
    {
        var channel = parse.GetValue(_subject)!;
        var durable = parse.GetValue(_durable);
        var queue = parse.GetValue(_queue);
        var clientId = parse.GetValue(_client) ?? (durable is null || queue is not null ? null : ClientIdFor(durable));
        await using var channels = await _console.OpenChannelsAsync(parse, nats, clientId, cancellation);
        if (!await channels.ExistsAsync(channel, cancellation))
        {
            await _console.Errors.WriteLineAsync($"There is no channel {PayloadText.Escape(channel)} yet: it begins now.", CancellationToken.None);
        }

        var left = parse.GetValue(_count);
        var options = new SubscriptionOptions
        {
            DurableName = durable,
            QueueGroup = queue,
            StartAt = parse.GetValue(_fromStart) ? StartPosition.First : StartPosition.NewOnly,
        };

        // A message that is fetched and never shown counts as a failed delivery. Each ack draws another one, so any wider window would end with some.
        if (left > 0 && (durable ?? queue) is not null)
        {
            options = options with { MaxInFlight = 1 };
        }

        await using var subscription = await channels.SubscribeAsync<byte[]>(channel, options, cancellationToken: cancellation);
        await ListenAsync(channel);
        await foreach (var message in subscription.WithCancellation(cancellation))
        {
            await _console.Output.WriteLineAsync(Describe(message), CancellationToken.None);
            if (--left == 0)
            {
                await subscription.StopReceivingAsync();
                await message.AckAsync(cancellation);
                break;
            }

            await message.AckAsync(cancellation);
        }

        return AdminExitCode.Done;
    }

    /// <summary>Prints the notice to standard error, so that only messages go into a file or a pipe.</summary>
    private Task ListenAsync(string subject) => _console.Errors.WriteLineAsync($"Listening to {PayloadText.Escape(subject)}; Ctrl+C ends it.");
}
