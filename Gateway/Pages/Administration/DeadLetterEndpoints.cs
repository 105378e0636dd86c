using System.ComponentModel.DataAnnotations;
using System.Text.Json.Nodes;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Lists the dead letters of a consumer, and sends them again or drops them. A letter that is sent again stays until the consumer has finished its message,
/// and is left out of the list meanwhile.
/// </summary>
internal sealed class DeadLetterEndpoints(JetStreamCalls jetStream, IMessageAdministration messages, TimeProvider time)
{
    /// <summary>A request for all letters stops after this time, well before its caller gives up.</summary>
    private static readonly TimeSpan LongestWork = TimeSpan.FromSeconds(5);

    public Task<AdminResult> ResendAsync(DeadLettersRequest request) => ActAsync(request, isDropped: false);

    public Task<AdminResult> DropAsync(DeadLettersRequest request) => ActAsync(request, isDropped: true);

    public async Task<DeadLettersReport> ReadAsync(DeadLettersQuery query)
    {
        var box = await OpenAsync(query.Stream, query.Consumer);
        var (letters, page) = await FindAsync(box, query.From ?? 0, before: null, query.Limit);
        while (letters.Count == 0 && page.Messages.Any(letter => box.Resent.Contains(letter.Sequence)) && NextOf(page, query.Limit) is { } next)
        {
            (letters, page) = await FindAsync(box, next, before: null, query.Limit);
        }

        return new DeadLettersReport
        {
            Stream = box.Stream,
            Consumer = box.Consumer,
            StoredIn = box.Letters,
            LastSeq = page.LastSequence,
            Next = NextOf(page, query.Limit),
            Messages = [.. letters.Select(MessageReport.Of)],
        };
    }

    private async Task<AdminResult> ActAsync(DeadLettersRequest request, bool isDropped)
    {
        var (stream, consumer) = (request.Stream, request.Consumer);
        if (request.All ? request.Sequences is { Count: > 0 } : request.Sequences is not { Count: > 0 and <= MessageResend.MaxCount })
        {
            throw new AdminRefusedException(AdminOutcome.Incomplete, $"Name 1 to {MessageResend.MaxCount} sequences of dead letters, or ask for all.");
        }

        var box = await OpenAsync(stream, consumer);
        var config = (await jetStream.RequestAsync("STREAM.INFO", box.Letters))["config"]!;
        var keepsLetters = (bool?)config["deny_delete"] == true || (bool?)config["sealed"] == true;
        if (keepsLetters && request.All)
        {
            throw new AdminRefusedException(
                AdminOutcome.Refused, $"Stream {box.Letters} allows no deletes, so it is not known which letters are left. Name them.");
        }

        var (count, isComplete, begun) = (0, true, time.GetTimestamp());
        await foreach (var sequences in request.All ? FindAllAsync(box, request.Before) : CheckAsync(box, request.Sequences!))
        {
            foreach (var sequence in sequences)
            {
                isComplete = !request.All || count == 0 || time.GetElapsedTime(begun) < LongestWork;
                if (!isComplete)
                {
                    break;
                }

                if (!request.DryRun)
                {
                    await SettleAsync(box, sequence, isDropped, keepsLetters, count);
                }

                count++;
            }

            if (!isComplete)
            {
                break;
            }
        }

        var (what, who) = (ConfigChanges.Count(count, "dead letter"), $"consumer {consumer} of {stream}");
        var effect = isDropped ? $"{(request.DryRun ? "This would drop" : "Dropped")} {what} of {who}."
            : $"{(request.DryRun ? "Sends" : "Sent")} {what} again to {who}, and to no other.";
        return count == 0
            ? new AdminResult { Outcome = AdminOutcome.Unchanged, Message = $"Consumer {consumer} of {stream} has no dead letters." }
            : ConfigChanges.Done(effect + (isComplete ? "" : " More are left."));
    }

    private async Task SettleAsync(LetterBox box, ulong sequence, bool isDropped, bool keepsLetters, int count)
    {
        var settlement = await messages.SettleDeadLetterAsync(box.Stream, box.Consumer, box.Channel, sequence, isDropped, mayDelete: !keepsLetters);
        if (settlement.Refusal is { } refusal)
        {
            // Later letters may be of the same key, so only the operator can let them go ahead.
            throw new AdminRefusedException(
                AdminOutcome.Refused, $"Dead letter {sequence} stays: {refusal}. The {count} before it are done. To go on without it, name the others.");
        }

        if (!keepsLetters && !settlement.IsDeletedLater)
        {
            await jetStream.RequestAsync("STREAM.MSG.DELETE", box.Letters, body: new JsonObject { ["seq"] = sequence, ["no_erase"] = true });
        }
    }

    /// <summary>The letters that are there at the start: one that fails again meanwhile is not sent a second time.</summary>
    private async IAsyncEnumerable<List<ulong>> FindAllAsync(LetterBox box, ulong? before)
    {
        for (ulong? from = 0; from is { } first;)
        {
            var (letters, page) = await FindAsync(box, first, before, MessageResend.MaxCount);
            (from, before) = (NextOf(page, MessageResend.MaxCount), before ?? page.LastSequence + 1);
            yield return letters.ConvertAll(static letter => letter.Sequence);
        }
    }

    /// <summary>All named letters are checked before the first is sent.</summary>
    private async IAsyncEnumerable<List<ulong>> CheckAsync(LetterBox box, IReadOnlyList<ulong> sequences)
    {
        foreach (var sequence in sequences)
        {
            if (box.Resent.Contains(sequence))
            {
                throw new AdminRefusedException(
                    AdminOutcome.Refused, $"Dead letter {sequence} was sent again already, and stays until consumer {box.Consumer} has finished its message.");
            }

            if (sequence == ulong.MaxValue || (await FindAsync(box, sequence, sequence + 1, limit: 1)).Letters.Count == 0)
            {
                throw new AdminRefusedException(AdminOutcome.NotFound, $"Message {sequence} of {box.Letters} is no dead letter of consumer {box.Consumer}.");
            }
        }

        yield return [.. sequences.Distinct().Order()];
    }

    private static ulong? NextOf(MessagePage page, int limit) => page.Next ?? (page.Messages.Count == limit ? page.Messages[^1].Sequence + 1 : null);

    private async Task<(List<ShownMessage> Letters, MessagePage Page)> FindAsync(LetterBox box, ulong from, ulong? before, int limit)
    {
        var selection = new MessageSelection
        {
            From = from,
            Before = before,
            Text = DeadLetterHeaders.LinesOf(ChannelKey.Parse(box.Stream).Name, box.Consumer),
            Limit = limit,
            MaxPayloadBytes = ContentsQuery.MaxShownBytes,
        };
        var page = await messages.ReadAsync(box.Channel, selection) ?? throw NoStream(box.Letters);

        // The search ignores case and also matches payloads, so each hit is checked.
        return ([.. page.Messages.Where(message => !box.Resent.Contains(message.Sequence) && DeadLetterHeaders.Read(message.Headers.Span) is { } origin
            && (origin.Stream, origin.Consumer) == (ChannelKey.Parse(box.Stream).Name, box.Consumer))], page);
    }

    private async Task<LetterBox> OpenAsync(string stream, string consumer)
    {
        if ((string?)(await jetStream.RequestAsync("CONSUMER.INFO", stream, consumer))["dead_letters"]?["stream"] is not { } name)
        {
            throw new AdminRefusedException(
                AdminOutcome.Refused, $"Consumer {consumer} of {stream} keeps no dead letters: set bayou.dead_letters in its metadata.");
        }

        var letters = ChannelKey.Parse(stream).Beside(name).ToString();
        var channel = await messages.FindChannelAsync(letters) ?? throw NoStream(letters);
        return new LetterBox(stream, consumer, letters, channel, [.. await messages.FindResentLettersAsync(stream, consumer)]);
    }

    private static AdminRefusedException NoStream(string name) => new(AdminOutcome.NotFound, $"There is no stream {name}.");

    /// <summary>A consumer, with the name and the channel of the stream that has its letters, and the letters that are sent again already.</summary>
    private sealed record LetterBox(string Stream, string Consumer, string Letters, string Channel, HashSet<ulong> Resent);
}

public sealed record DeadLettersQuery : ContentsQuery, IAccountRequest
{
    /// <inheritdoc cref="StreamQuery.Stream"/>
    public required string Stream { get; init; }

    public required string Consumer { get; init; }

    /// <inheritdoc cref="MessagesQuery.From"/>
    public ulong? From { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Stream = account.Qualify(Stream) };
}

/// <summary>The content of <c>/bayou/dead_letters</c>.</summary>
internal sealed record DeadLettersReport : Report
{
    public required string Stream { get; init; }

    public required string Consumer { get; init; }

    /// <summary>The stream that has the letters.</summary>
    public required string StoredIn { get; init; }

    /// <summary>The last sequence of that stream.</summary>
    public required ulong LastSeq { get; init; }

    /// <summary>The sequence from which to look for more; null if there are none.</summary>
    public ulong? Next { get; init; }

    /// <summary>Oldest first.</summary>
    public required IReadOnlyList<MessageReport> Messages { get; init; }
}

/// <summary>The body of <c>/bayou/dead_letters/resend</c> and <c>drop</c>.</summary>
public sealed record DeadLettersRequest : ConsumerRequest
{
    /// <summary>Sequences in the stream that has the letters.</summary>
    [Length(1, MessageResend.MaxCount)]
    public IReadOnlyList<ulong>? Sequences { get; init; }

    /// <summary>Takes all letters of the consumer instead, as many as five seconds allow.</summary>
    public bool All { get; init; }

    /// <summary>With all: only those below this sequence.</summary>
    public ulong? Before { get; init; }
}
