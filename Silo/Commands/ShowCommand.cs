using System.CommandLine;
using System.CommandLine.Parsing;
using System.Runtime.CompilerServices;
using Bayou.Client;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary><c>bayou channel show</c>: shows stored messages, reading them as any client does. Other subscribers are not affected.</summary>
internal sealed class ShowCommand
{
    /// <summary>
    /// Silence after which a channel is taken for empty. A server sends stored messages at once, and only Bayou can say that there are none.
    /// </summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    private readonly MessagingConsole _console;
    private readonly Argument<string> _channel = new("channel") { Description = "Name of the channel" };
    private readonly Option<ulong> _last = new("--last") { Description = "Number of newest messages", DefaultValueFactory = static _ => 10 };
    private readonly Option<ulong?> _from = new("--from") { Description = "Sequence of the first message", HelpName = "sequence" };
    private readonly Option<DateTimeOffset?> _since = new("--since")
    {
        Description = "Time of the first message, such as 2026-01-31T14:00Z, or a duration such as 90m",
        HelpName = "time",
        CustomParser = static argument => OptionValues.Moment(argument, TimeProvider.System),
    };

    public ShowCommand(MessagingConsole console) => _console = console;

    public Command Create()
    {
        var command = _console.Extend(new Command("show", "Show stored messages of a channel")
        {
            _channel, _last, _from, _since, _console.Cluster,
        });
        command.Validators.Add(result =>
        {
            if (((Option[])[_last, _from, _since]).Count(option => result.GetResult(option) is { Implicit: false }) > 1)
            {
                result.AddError("--last, --from and --since exclude each other.");
            }
        });
        command.SetAction((parse, cancellation) => _console.ExecuteAsync(parse, (nats, ending) => ShowAsync(parse, nats, ending), cancellation));
        return command;
    }

    private async Task<int> ShowAsync(ParseResult parse, NatsConnection nats, CancellationToken cancellation)
    {
        var name = parse.GetValue(_channel)!;
        if (parse.Tokens.Any(static token => token is { Type: TokenType.Option, Value: "--json" }))
        {
            await _console.Errors.WriteLineAsync("This command prints only text. For JSON: bayou channel search --json", CancellationToken.None);
        }

        await using var channels = await _console.OpenChannelsAsync(parse, nats, clientId: null, cancellation);
        if (await channels.IsEmptyAsync(name, cancellation))
        {
            await _console.Errors.WriteLineAsync($"Channel {PayloadText.Escape(name)} is empty.", CancellationToken.None);
            return AdminExitCode.Done;
        }

        if (!await channels.ExistsAsync(name, cancellation))
        {
            return await _console.FailAsync($"There is no channel {name}. For a stream of JetStream: bayou stream messages", AdminExitCode.Refused);
        }

        ChannelMessage<byte[]>? newest = null;
        await foreach (var message in ReadAsync(channels, name, StartPosition.LastReceived, cancellation))
        {
            newest = message;
            break;
        }

        if (newest is null)
        {
            await _console.Errors.WriteLineAsync(
                $"Channel {PayloadText.Escape(name)} is empty: nothing came within {Silence.TotalSeconds} s.", CancellationToken.None);
            return AdminExitCode.Done;
        }

        // A start after the newest message would wait for future messages.
        if (await ChooseAsync(parse, channels, newest, cancellation) is not { } start)
        {
            await _console.Errors.WriteLineAsync("There are no such messages.", CancellationToken.None);
            return AdminExitCode.Done;
        }

        await foreach (var message in ReadUpToAsync(channels, name, start, newest.Sequence, cancellation))
        {
            await _console.Output.WriteLineAsync(SubCommand.Describe(message), CancellationToken.None);
        }

        return AdminExitCode.Done;
    }

    /// <summary>The start position; null if it would lie after the newest message.</summary>
    private async Task<StartPosition?> ChooseAsync(ParseResult parse, ChannelConnection channels, ChannelMessage<byte[]> newest, CancellationToken cancellation)
    {
        if (parse.GetValue(_from) is { } first)
        {
            return first <= newest.Sequence ? StartPosition.AtSequence(first) : null;
        }

        if (parse.GetValue(_since) is { } time)
        {
            return time <= newest.Timestamp ? StartPosition.Since(DateTimeOffset.UtcNow - time) : null;
        }

        var last = parse.GetValue(_last);
        return last == 0 ? null : StartPosition.AtSequence(await FindFirstAsync(channels, parse.GetValue(_channel)!, newest.Sequence, last, cancellation));
    }

    /// <summary>The first sequence of the newest messages. Deleted ones leave gaps, so it looks ever further back until it has enough.</summary>
    private static async Task<ulong> FindFirstAsync(ChannelConnection channels, string name, ulong newest, ulong count, CancellationToken cancellation)
    {
        const ulong Growth = 16;
        for (var span = count; count < newest; span = Math.Min(span, (newest / Growth) + 1) * Growth)
        {
            var (from, found) = (newest - Math.Min(span, newest) + 1, new Queue<ulong>());
            await foreach (var message in ReadUpToAsync(channels, name, StartPosition.AtSequence(from), newest, cancellation))
            {
                found.Enqueue(message.Sequence);
                if ((ulong)found.Count > count)
                {
                    found.Dequeue();
                }
            }

            if ((ulong)found.Count == count || from == 1)
            {
                return found.TryPeek(out var first) ? first : from;
            }
        }

        return 1;
    }

    private static async IAsyncEnumerable<ChannelMessage<byte[]>> ReadUpToAsync(
        ChannelConnection channels, string name, StartPosition start, ulong last, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var message in ReadAsync(channels, name, start, cancellation))
        {
            if (message.Sequence <= last)
            {
                yield return message;
            }

            if (message.Sequence >= last)
            {
                break;
            }
        }
    }

    /// <summary>Reads messages until none comes for the time of <c>Silence</c>.</summary>
    private static async IAsyncEnumerable<ChannelMessage<byte[]>> ReadAsync(
        ChannelConnection channels, string name, StartPosition start, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var options = new SubscriptionOptions { StartAt = start };
        await using var subscription = await channels.SubscribeAsync<byte[]>(name, options, cancellationToken: cancellation);
        using var pause = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await using var messages = subscription.GetAsyncEnumerator(pause.Token);
        while (true)
        {
            pause.CancelAfter(Silence);
            try
            {
                if (!await messages.MoveNextAsync())
                {
                    yield break;
                }
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                yield break;
            }

            yield return messages.Current;
        }
    }
}
