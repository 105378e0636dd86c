using System.Text;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.OtherServers;

/// <summary>Reads the messages of a stream behind one sequence, up to another.</summary>
internal delegate IAsyncEnumerable<StoredMessage> MessageReader(ulong after, ulong last);

/// <summary>Reads a stream and its copy side by side, once, and finds a message in which they differ.</summary>
internal sealed class MessageComparison(MessageReader original, MessageReader copy, TimeProvider time)
{
    /// <summary>The two servers remove expired messages at different moments, so a difference counts only if it outlasts this many pauses.</summary>
    public const int MaxPauses = 30;

    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Messages that only one side has are looked for again, in runs of at most so many sequences, which need no consumer.</summary>
    private const ulong MaxRun = 1000;

    /// <summary>The API of Bayou shows times in these steps.</summary>
    private const long TickNanoseconds = 100;

    /// <summary>Reads another server as its clients do.</summary>
    public static MessageReader ReaderOf(RemoteApi api, OldStream stream, CancellationToken end) => (after, last) =>
        RemoteMessages.ReadAsync(api, stream with { State = stream.State with { Last = last } }, after, needsPayloads: true, end)
            .SelectMany(static messages => messages).TakeWhile(message => message.Sequence <= last);

    /// <summary>Describes a difference behind one sequence, up to another; null if there is none.</summary>
    public async Task<string?> FindDifferenceAsync(ulong after, ulong last, CancellationToken end)
    {
        var doubts = new List<(ulong First, ulong Last, bool IsOfCopy)>();
        await using (var ofOriginal = original(after, last).GetAsyncEnumerator(end))
        await using (var ofCopy = copy(after, last).GetAsyncEnumerator(end))
        {
            var (one, other) = (await NextAsync(ofOriginal), await NextAsync(ofCopy));
            for (var before = 0; one is not null || other is not null;)
            {
                var order = (one?.Sequence ?? ulong.MaxValue).CompareTo(other?.Sequence ?? ulong.MaxValue);
                if (order == 0 && !AreSame(one!, other!))
                {
                    return $"message {one!.Sequence} is another one in the copy";
                }

                var sequence = (order < 0 ? one : other)!.Sequence;
                if (order != 0 && order == before && sequence - doubts[^1].First < MaxRun)
                {
                    doubts[^1] = doubts[^1] with { Last = sequence };
                }
                else if (order != 0)
                {
                    doubts.Add((sequence, sequence, order > 0));
                }

                before = order;
                (one, other) = (order <= 0 ? await NextAsync(ofOriginal) : one, order >= 0 ? await NextAsync(ofCopy) : other);
            }
        }

        var pauses = 0;
        foreach (var (first, final, isOfCopy) in doubts)
        {
            while (await (isOfCopy ? copy : original)(first - 1, final).FirstOrDefaultAsync(end) is { Sequence: var sequence })
            {
                if (pauses++ == MaxPauses)
                {
                    return isOfCopy ? $"the copy has message {sequence}, which is deleted" : $"message {sequence} cannot be read from the copy";
                }

                await Task.Delay(Pause, time, end);
            }
        }

        return null;

        static async ValueTask<StoredMessage?> NextAsync(IAsyncEnumerator<StoredMessage> messages) => await messages.MoveNextAsync() ? messages.Current : null;
    }

    /// <summary>A copy may have a later time, since the times in a stream of Bayou never fall.</summary>
    private static bool AreSame(StoredMessage one, StoredMessage copied) => one.Timestamp - copied.Timestamp <= TickNanoseconds
        && (one.Subject == copied.Subject || PartsOf(one.Subject).SequenceEqual(PartsOf(copied.Subject), StringComparer.Ordinal))
        && one.Payload.AsSpan().SequenceEqual(copied.Payload)
        && (one.Headers.AsSpan().SequenceEqual(copied.Headers) || LinesOf(one).SequenceEqual(LinesOf(copied), StringComparer.Ordinal));

    /// <summary>Servers and clients show bytes that are not UTF-8 by different numbers of replacement characters.</summary>
    private static string[] PartsOf(string subject) => $" {subject} ".Split('\uFFFD', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Encryption may change the order of headers, and Bayou believes no other server's word on who has sent a message.</summary>
    private static IEnumerable<string> LinesOf(StoredMessage message) => Encoding.Latin1.GetString(HeaderBlock.LinesOf(SenderHeader.Remove(message.Headers)))
        .Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal);
}
