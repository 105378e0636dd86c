using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Permissions;

/// <summary>
/// The requests that a connection received and may still answer. Publishers add requests on any thread; the connection's read loop looks them up.
/// </summary>
internal sealed class ExpectedReplies(ResponsePermission permission, TimeProvider time)
{
    /// <summary>
    /// Unanswered requests that one connection may have; the oldest are forgotten first. nats-server has no limit; this one amounts to a few megabytes.
    /// </summary>
    public const int MaxCount = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], LinkedListNode<Reply>> _bySubject = new(Utf8KeyComparer.Instance);
    private readonly LinkedList<Reply> _oldestFirst = new();

    /// <summary>
    /// Records the reply subject of a request that is about to be delivered. An existing entry for that subject is replaced, which resets its limits.
    /// </summary>
    public void Expect(ReadOnlySpan<byte> replyTo)
    {
        lock (_gate)
        {
            if (Find(replyTo) is { } known)
            {
                Remove(known);
            }

            while (_oldestFirst.First is { } oldest && (_oldestFirst.Count >= MaxCount || HasExpired(oldest.Value)))
            {
                Remove(oldest);
            }

            var subject = replyTo.ToArray();
            _bySubject.Add(subject, _oldestFirst.AddLast(new Reply(subject, time.GetTimestamp())));
        }
    }

    /// <summary>Whether a reply may be published to a subject. If so, counts the reply against the request's limit.</summary>
    public bool TryTake(ReadOnlySpan<byte> subject)
    {
        lock (_gate)
        {
            if (Find(subject) is not { } found)
            {
                return false;
            }

            var isInTime = !HasExpired(found.Value);
            found.ValueRef.SentCount++;
            var wasLast = permission.MaxMessages >= 0 && found.Value.SentCount >= permission.MaxMessages;
            if (!isInTime || wasLast)
            {
                Remove(found);
            }

            return isInTime;
        }
    }

    /// <summary>As <see cref="TryTake"/>, but counts no reply.</summary>
    public bool Has(ReadOnlySpan<byte> subject)
    {
        lock (_gate)
        {
            return Find(subject) is { } found && !HasExpired(found.Value);
        }
    }

    private LinkedListNode<Reply>? Find(ReadOnlySpan<byte> subject) =>
        _bySubject.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(subject, out var found) ? found : null;

    private void Remove(LinkedListNode<Reply> reply)
    {
        _bySubject.Remove(reply.Value.Subject);
        _oldestFirst.Remove(reply);
    }

    private bool HasExpired(in Reply reply) => permission.Expires >= TimeSpan.Zero && time.GetElapsedTime(reply.Received) > permission.Expires;

    private struct Reply(byte[] subject, long received)
    {
        public readonly byte[] Subject = subject;
        public readonly long Received = received;
        public int SentCount;
    }
}
