using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Grains.Shared.Loading;

/// <summary>
/// Stand-ins for messages that are gone. A stream learns ids, and a mirror its position, only from stored messages. So a restore stores an empty message in
/// their place, on a subject of its own, and purges that subject at its end.
/// </summary>
public sealed class StandIns
{
    public string Subject { get; } = $"_gone.{Chance.NewGuid():N}";

    /// <summary>Whether <see cref="Mix"/> has made any so far.</summary>
    public bool AreUsed { get; private set; }

    /// <summary>Puts stand-ins between the messages, in the order of the sequences. A message that is there needs none.</summary>
    public IEnumerable<StoredMessage> Mix(IEnumerable<StoredMessage> messages, IEnumerable<GoneId> ids)
    {
        using var gone = ids.GetEnumerator();
        var (hasMore, last) = (gone.MoveNext(), 0UL);
        foreach (var message in messages.Append<StoredMessage?>(null))
        {
            for (; hasMore && gone.Current.Sequence < (message?.Sequence ?? ulong.MaxValue); hasMore = gone.MoveNext())
            {
                if (gone.Current.Sequence > last)
                {
                    (last, AreUsed) = (gone.Current.Sequence, true);
                    var headers = gone.Current.Id is [] ? [] : HeaderBlock.Rewrite([], HeaderBlock.Line("Nats-Msg-Id"u8, gone.Current.Id));
                    yield return new StoredMessage(last, gone.Current.Timestamp, Subject, headers, []);
                }
            }

            if (message is not null)
            {
                last = message.Sequence > last ? message.Sequence : throw new InvalidDataException("the messages are out of order");
                yield return message;
            }
        }
    }
}
