using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Clients;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// Subscribes to the subjects of the streams that this cluster does not serve, and sends each publish to the stream's home. The client's server picks one home,
/// since routing by interest would deliver to every cluster that claims the subject. Changed under the directory's lock; read on any thread.
/// </summary>
internal sealed class PublishRoutes(AccountTable accounts, HomeCalls calls, PublishBacklog backlog, string? domain, TimeProvider time)
{
    private readonly ConditionalWeakTable<SubjectRouter, Lazy<FarAcks>> _acks = [];
    private readonly ConcurrentDictionary<string, Route> _routes = new(StringComparer.Ordinal);

    /// <summary>Asks leaves for the acks of a stream's consumers, until the result is disposed of. Set before the directory is followed.</summary>
    public Func<ChannelKey, IDisposable?> ExpectAcks { get; set; } = static _ => null;

    /// <summary>Those of all streams, since a stream may leave this cluster in the middle of a run.</summary>
    public BrokenRuns BrokenRuns { get; } = new(time);

    /// <summary>The entry of a stream that this cluster does not serve; null for one that it serves, or that does not exist.</summary>
    public DirectoryEntry? Find(string key) => _routes.GetValueOrDefault(key)?.Entry;

    /// <summary>Sends a publish to a stream in another cluster, which acknowledges it to its reply subject. False if that cluster is out of reach.</summary>
    public bool TrySend(string cluster, SubjectRouter account, string key, in PublishedMessage message) =>
        calls.TrySend(cluster, _routes.GetValueOrDefault(key)?.Replies ?? new InternalPublishers(account), message, HomeAddress.OfPublish(key, hops: 1));

    /// <summary>The receiver of a publish that has come from another cluster for a stream that is not served here; null if there is no such stream.</summary>
    public IInternalSubscriber? FindOnward(string key, int hops) => _routes.GetValueOrDefault(key)?.Senders[hops];

    /// <summary>The way to a stream, if this cluster does not serve it and it takes that subject.</summary>
    public FarPublisher? FindCapturing(string key, ReadOnlySpan<byte> subject) =>
        _routes.GetValueOrDefault(key) is { } route && !route.IsTakenByOtherStream(subject) && route.FindSubscription(subject) is not null ? route.Far : null;

    public bool ReachesHome(string key) => Find(key) is { } entry && calls.Reaches(entry.Home);

    /// <summary>Sends a message to its stream's home before it returns, and waits for the ack. The result is null if it is stored.</summary>
    public Task<PublishVerdict?> AskHomeAsync(string key, SubjectRouter router, HeldRecord held, long run)
    {
        if (_routes.GetValueOrDefault(key) is not { } route)
        {
            return Task.FromResult<PublishVerdict?>(new(Place: 0, PublishRefusal.ChannelEnded));
        }

        var address = HomeAddress.OfPublish(key, hops: 1);
        if (route.Entry.NoAck && calls.IsOlder(route.Entry.Home))
        {
            // That release sends no ack for such a stream, not even to a server.
            var isSent = TrySend(route, FarPublisher.MessageOf(held), address);
            return Task.FromResult<PublishVerdict?>(isSent ? null : new(Place: 0, PublishRefusal.LeadershipLost));
        }

        var acks = _acks.GetValue(router, account => new(() => new FarAcks(account, time))).Value;
        return acks.AskAsync(run, inbox => TrySend(route, FarPublisher.MessageOf(held) with { ReplyTo = inbox }, address));
    }

    public void CountRefused(string key, string reason)
    {
        var stream = ChannelKey.Parse(key);
        backlog.CountRefused(new ChannelName(ChannelKey.PrefixOf(stream.Account) + ChannelName.StreamMark + stream.Name), 1, reason);
    }

    /// <summary>Follows a change of the directory.</summary>
    public void Follow(DirectoryView view, Func<string, bool> isServed)
    {
        foreach (var entry in view.Chosen.Where(entry => !isServed(entry.Key)))
        {
            Swap(entry.Key, entry, accounts.GetOrAdd(entry.Account).Router, [], []);
            _routes[entry.Key].Preferred = [.. view.FindPreferredSubjects(entry.Key).Select(Encoding.UTF8.GetBytes)];
        }

        foreach (var (key, route) in _routes.Where(route => view.Find(route.Key) is null))
        {
            Swap(key, entry: null, route.Router, [], []);
        }
    }

    /// <summary>
    /// Sets or removes a stream's route atomically with the change of its local subscriptions, so that each publish takes exactly one of the two paths.
    /// </summary>
    public void Swap(
        string key, DirectoryEntry? entry, SubjectRouter router, IReadOnlyList<InternalSubscription> former, IReadOnlyList<InternalSubscription> added)
    {
        var known = _routes.GetValueOrDefault(key);
        if (known is not null && known.Router != router)
        {
            // The stream's account was deleted and created again.
            known.Router.Replace(known.Subscriptions, []);
            known.Acks?.Dispose();
            known = null;
        }

        var route = entry is null ? null
            : known is not null && known.Entry.Subjects.SequenceEqual(entry.Subjects) ? known
            : new Route(this, entry, router, known?.Far ?? new FarPublisher(this, key, router));
        if (route is not null)
        {
            route.Entry = entry!;
            _routes[key] = route;
        }

        if (route != known || former.Count + added.Count > 0)
        {
            var (ended, begun) = route == known ? (null, null) : (known?.Subscriptions, route?.Subscriptions);
            router.Replace([.. former, .. ended ?? []], [.. added, .. begun ?? []]);
        }

        if (route != known)
        {
            known?.Acks?.Dispose();
        }

        if (route is null)
        {
            _routes.TryRemove(key, out _);
        }
    }

    private void HoldBack(Route route, IPublisher publisher) => calls.HoldBack(publisher, route.Entry.Home);

    private bool TrySend(Route route, in PublishedMessage message, byte[] address) => calls.TrySend(route.Entry.Home, route.Replies, message, address);

    private void Send(Route route, in PublishedMessage message, byte[]? address)
    {
        var entry = route.Entry;
        if (BrokenRuns.Contains(message.ReplyTo))
        {
            Refuse(route, message, BrokenRuns.OutOfTurn);
        }
        else if (address is null || !(TrySend(route, message, address) || IsTakenByInterest(route, message)))
        {
            BrokenRuns.Add(message.ReplyTo);
            (message.Publisher is { } sender && !message.IsCaptured ? StreamingConnection.Of(sender) : null)?.NoteRefusal();
            if ((entry.NoAck && !FarInbox.IsOne(message.ReplyTo)) || message.ReplyTo.IsEmpty)
            {
                CountRefused(entry.Key, $"its cluster {entry.Home} is out of reach");
            }
            else
            {
                Refuse(route, message, ApiErrors.HomeNotAvail(entry.Home));
            }
        }
    }

    private void Refuse(Route route, in PublishedMessage message, ApiError error) =>
        route.Replies.Send(message.ReplyTo, replyTo: [], new PubAck(route.Entry.Name, domain).Refuse(error));

    /// <summary>Whether the home has another domain by now, and gets a publish by its interest. It answers itself then.</summary>
    private bool IsTakenByInterest(Route route, in PublishedMessage message)
    {
        // An imported message is routed in its own account, and only a client's or a leaf's server sends to other clusters.
        if (message.IsCaptured || message.Publisher is { Kind: not (ConnectionKind.Client or ConnectionKind.Leaf) }
            || calls.FindApart(route.Entry.Home) is not { } home || !home.GetsMessagesOf(message.Publisher))
        {
            return false;
        }

        return route.FindSubscription(message.Subject) is { } subscription && home.HasAnnounced(route.Router, subscription.Subject);
    }

    /// <summary>The publisher's connection, if it waits for the fate of this message and has no inbox for that.</summary>
    private StreamingConnection? FindWaiting(Route route, in PublishedMessage message) =>
        message is { IsCaptured: false, Publisher: ClientConnection { StreamingState: StreamingConnection sender } }
        && sender.Refusals is { Ticket: not RefusalNotes.NoTicket } && calls.FindApart(route.Entry.Home) is null ? sender : null;

    private sealed class Route
    {
        public volatile DirectoryEntry Entry;

        /// <summary>Subjects whose messages another stream takes.</summary>
        public volatile byte[][] Preferred = [];

        public Route(PublishRoutes routes, DirectoryEntry entry, SubjectRouter router, FarPublisher far)
        {
            (Entry, Router, Replies, Far) = (entry, router, new InternalPublishers(router), far);
            Acks = routes.ExpectAcks(ChannelKey.Parse(entry.Key));
            Senders = [.. Enumerable.Range(0, HomeAddress.MaxHops + 1).Select(hops => new Sender(routes, this, hops))];
            Subscriptions =
            [
                .. entry.Subjects.Distinct(StringComparer.Ordinal).Select(subject =>
                    new InternalSubscription(Encoding.UTF8.GetBytes(subject), Senders[0], predicate: null, InterestScope.ThisServer) { TakesImports = true }),
            ];
        }

        public SubjectRouter Router { get; }

        public InternalPublishers Replies { get; }

        public IDisposable? Acks { get; }

        /// <summary>The senders, indexed by the number of clusters that a message has passed.</summary>
        public Sender[] Senders { get; }

        public InternalSubscription[] Subscriptions { get; }

        /// <summary>Stays when the subjects change, since the messages that wait for it keep their order by it.</summary>
        public FarPublisher Far { get; }

        public InternalSubscription? FindSubscription(ReadOnlySpan<byte> subject) => InternalSubscription.FindMatch(Subscriptions, subject);

        public bool IsTakenByOtherStream(ReadOnlySpan<byte> subject)
        {
            foreach (var pattern in Preferred)
            {
                if (Wildcards.Matches(pattern, subject))
                {
                    return true;
                }
            }

            return false;
        }
    }

    private sealed class Sender(PublishRoutes routes, Route route, int hops) : IInternalSubscriber, IStreamSuccessor
    {
        private readonly byte[]? _address = hops < HomeAddress.MaxHops ? HomeAddress.OfPublish(route.Entry.Key, hops + 1) : null;
        private readonly byte[]? _serverAddress = hops < HomeAddress.MaxHops ? HomeAddress.OfServerPublish(route.Entry.Key, hops + 1) : null;

        public bool IsReceiver => true;

        public bool IsSilent => route.Entry.NoAck;

        public void OnMessage(in PublishedMessage message)
        {
            if (FarInbox.IsOne(message.Subject) || (hops == 0 && route.IsTakenByOtherStream(message.Subject)))
            {
                return;
            }

            if (routes.FindWaiting(route, message) is { } sender)
            {
                sender.Refusals!.IsAnonymous = message.IsAnonymous;
                sender.OnPublishIssued(cost: 0);
                route.Far.TryAdd(sender, FarPublisher.RecordOf(message), ackInbox: []);
                return;
            }

            if (StreamingConnection.IsReplyForOthers(message))
            {
                routes.Send(route, message with { ReplyTo = default }, _address);
                return;
            }

            if (DeniedSubjects.HasOne(message))
            {
                // The home does not learn that the message came from a leaf.
                routes.Send(route, DeniedSubjects.Drop(message), _address);
                return;
            }

            routes.Send(route, message, message is { Publisher: null, IsCaptured: false } ? _serverAddress : _address);
        }

        public void OnReadCompleted(IPublisher publisher) => routes.HoldBack(route, publisher);

        public RefusedPublish? TakeOver(in PublishedMessage message) => route.IsTakenByOtherStream(message.Subject) ? null
            : new(Ticket: 0, RefusedPublish.Unsent, route.Far, FarPublisher.RecordOf(message).Hold());
    }
}
