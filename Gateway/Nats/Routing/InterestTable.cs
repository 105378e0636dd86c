using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>The interest in one account: for each subject and queue group, how many subscriptions each source has. All peers share it.</summary>
internal sealed class InterestTable
{
    /// <summary>The largest weight that fits the nine digits of the protocol.</summary>
    public const int MaxWeight = 999_999_999;

    /// <summary>Nearly every entry has one source, so an array is the smallest and fastest map.</summary>
    private readonly Dictionary<Interest, Share[]> _shares = [];

    public bool IsEmpty => _shares.Count == 0;

    /// <summary>Everything that has subscriptions.</summary>
    public IEnumerable<Interest> All => _shares.Keys;

    /// <summary>The subscriptions of one source, up to <see cref="MaxWeight"/>.</summary>
    public int CountOf(Interest interest, InterestSource source) =>
        _shares.TryGetValue(interest, out var shares) && IndexOf(shares, source) is >= 0 and var index
            ? (int)Math.Min(shares[index].Count, MaxWeight)
            : 0;

    /// <summary>The subscriptions of all sources that a peer hears of under one label; see <see cref="InterestSource.LabelFor"/>.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="interest">The subject and queue group.</param>
    /// <param name="label">The label; null for none.</param>
    /// <param name="enough">The weight at which counting stops. A thousand leaves may have the same interest.</param>
    public int WeightFor(Peer peer, Interest interest, byte[]? label = null, int enough = MaxWeight)
    {
        long weight = 0;
        foreach (var share in _shares.GetValueOrDefault(interest, []))
        {
            weight += share.Source.IsToldTo(peer) && share.Source.LabelFor(peer).AsSpan().SequenceEqual(label) ? share.Count : 0;
            if (weight >= enough)
            {
                return enough;
            }
        }

        return (int)weight;
    }

    /// <summary>Sums the members of a queue group for all leaves at once. Only clients are members, and so no scope is left out.</summary>
    public LeafWeights WeighForLeaves(Interest interest)
    {
        var weights = new LeafWeights();
        foreach (var share in _shares.GetValueOrDefault(interest, []))
        {
            weights.Add(share.Source.Origin, share.Count);
        }

        return weights;
    }

    /// <summary>The labels under which a peer hears of interest.</summary>
    public IEnumerable<byte[]> LabelsFor(Peer peer, Interest interest) => _shares[interest]
        .Where(share => share.Source.IsToldTo(peer)).Select(share => share.Source.LabelFor(peer)).OfType<byte[]>().Distinct(Utf8KeyComparer.Instance);

    public void Change(Interest interest, InterestSource source, int delta)
    {
        var shares = _shares.GetValueOrDefault(interest, []);
        var index = IndexOf(shares, source);
        var count = (index < 0 ? 0 : shares[index].Count) + delta;
        if (count < 0)
        {
            throw new InvalidOperationException("More subscriptions ended than there were.");
        }

        if (index < 0)
        {
            _shares[interest] = [.. shares, new(source, count)];
        }
        else if (count > 0)
        {
            shares[index] = new(source, count);
        }
        else if (shares.Length > 1)
        {
            _shares[interest] = [.. shares.AsSpan(..index), .. shares.AsSpan(index + 1)];
        }
        else
        {
            _shares.Remove(interest);
        }
    }

    private static int IndexOf(Share[] shares, InterestSource source)
    {
        var index = shares.Length - 1;
        while (index >= 0 && shares[index].Source != source)
        {
            index--;
        }

        return index;
    }

    /// <summary>The count may exceed any weight: a leaf's members count once for each import that covers their subject.</summary>
    private readonly record struct Share(InterestSource Source, long Count);
}

/// <summary>A subject or pattern with its queue group, which is null for plain subscriptions. Compared by content.</summary>
internal readonly record struct Interest(byte[] Subject, byte[]? QueueGroup)
{
    public bool Equals(Interest other) => Subject.AsSpan().SequenceEqual(other.Subject) && QueueGroup.AsSpan().SequenceEqual(other.QueueGroup);

    public override int GetHashCode() => HashCode.Combine(SubjectHash.Compute(Subject), SubjectHash.Compute(QueueGroup));
}

/// <summary>The origin of subscriptions, which decides which peers hear of them.</summary>
/// <param name="Scope">For subscriptions on this server, the clients whose messages they take.</param>
/// <param name="Peer">The server that has announced them; null for subscriptions on this server.</param>
internal readonly record struct InterestSource(InterestScope Scope, Peer? Peer = null)
{
    /// <summary>The leaf cluster that has the subscriptions; null for those of this cluster.</summary>
    public byte[]? Origin { get; init; }

    /// <summary>Whether this is the source of one of the <see cref="LoopMarks"/>.</summary>
    public bool IsOfMark { get; init; }

    public bool Equals(InterestSource other) => Scope == other.Scope && Peer == other.Peer && Origin.AsSpan().SequenceEqual(other.Origin);

    public override int GetHashCode() => HashCode.Combine(Scope, Peer);

    /// <summary>
    /// Whether a peer is told of this interest. A peer learns the interest that its messages can reach, so never its own. An isolated leaf learns of no other
    /// leaf's. A hub learns of no other hub's, and of none beyond a route and a leaf connection, except for the marks that detect loops.
    /// </summary>
    public bool IsToldTo(Peer listener) => Peer is null
        ? listener.IsIn(Scope)
        : ((listener.ForwardsTo(Peer) && !listener.IsOf(Origin)) || (IsOfMark && Doubles(listener, Peer)))
            && !(listener.IsIsolated && Origin is not null)
            && (IsOfMark || !listener.IsHub || !(Peer.IsHub || (Peer.Kind == ConnectionKind.Route && Origin is not null)));

    /// <summary>
    /// The name under which a peer hears of these subscriptions apart from others on the same subject: their leaf cluster on a route, and
    /// <see cref="LeafPeer.ServiceGroup"/> or <see cref="ClusterPeer.DomainGroup"/> for the parts of this server. Null for none.
    /// </summary>
    public byte[]? LabelFor(Peer listener) => listener.TakesInterestByOrigin ? Origin
        : Scope == InterestScope.NearestOfDomain ? ClusterPeer.DomainGroup
        : listener.IsHub && Scope is InterestScope.ThisServer or InterestScope.OwnClients ? ((LeafPeer)listener).ServiceGroup
        : null;

    /// <summary>
    /// Whether a mark goes to a connection even if it came from the same cluster, since two sides that dial each other would get each message twice. Two
    /// connections with narrower rules may share the subjects between them, and nothing circles through them.
    /// </summary>
    private static bool Doubles(Peer one, Peer other) =>
        one is LeafPeer { GivesWay: true, Subjects.PassAll: true } && other is LeafPeer { Subjects.PassAll: true } && one.IsHub != other.IsHub;
}
