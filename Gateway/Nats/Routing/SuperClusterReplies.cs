using System.Diagnostics.CodeAnalysis;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Routes the replies to requests that a hub has received from another cluster. Such a request can overtake the interest in its reply subject, so the hub adds
/// a routing prefix: <c>_GR_.cluster.server.reply</c>. Responders see the plain subject. Until the hub announces interest in it, this class stands in for that
/// interest, and sends replies back with the prefix. Any thread.
/// </summary>
internal sealed class SuperClusterReplies(LeafPeer leaf)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], byte[]> _ways = new(Utf8KeyComparer.Instance);
    private readonly Queue<(byte[] Subject, TimeSpan Since)> _oldestFirst = new();

    public bool IsEmpty => _ways.Count == 0;

    /// <summary>Strips the routing prefix from a reply subject, and remembers it if it is needed. On the connection's read loop only.</summary>
    public ReadOnlySpan<byte> Take(ReadOnlySpan<byte> replyTo, TimeSpan now)
    {
        var rest = replyTo[ReplyWays.PrefixBytes..];
        RouteMessageCommand.TakeStoredSubject(rest, out var plain);
        Expire(now);
        if (SubjectRules.IsValidLiteral(plain) && PeerSubscriptions.IsShallow(plain) && !leaf.Dispatcher.Match(plain).Peers.Contains(leaf))
        {
            lock (_gate)
            {
                var subject = plain.ToArray();
                if (_ways.TryAdd(subject, replyTo[..(ReplyWays.PrefixBytes + plain.Length)].ToArray()))
                {
                    _oldestFirst.Enqueue((subject, now));
                    leaf.Subscriptions.Set(leaf.Router, subject, queueGroup: default, weight: 0);
                }
            }
        }

        return rest;
    }

    /// <summary>Finds the prefixed subject under which a reply goes to the hub; false if it needs no prefix.</summary>
    public bool TryFind(ReadOnlySpan<byte> subject, [NotNullWhen(true)] out byte[]? way)
    {
        lock (_gate)
        {
            return _ways.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(subject, out way);
        }
    }

    /// <summary>Stops standing in for the interest in a subject, since the hub has announced it.</summary>
    public void OnAnnounced(ReadOnlySpan<byte> subject)
    {
        lock (_gate)
        {
            _ways.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(subject);
        }
    }

    /// <summary>Forgets the requests whose time is over.</summary>
    public void Expire(TimeSpan now)
    {
        lock (_gate)
        {
            while (_oldestFirst.TryPeek(out var oldest) && (_oldestFirst.Count >= ReplyWays.MaxCount || now - oldest.Since > ReplyWays.Lifetime))
            {
                if (_ways.Remove(_oldestFirst.Dequeue().Subject))
                {
                    leaf.Subscriptions.Remove(leaf.Router.Account, oldest.Subject, queueGroup: default);
                }
            }
        }
    }
}
