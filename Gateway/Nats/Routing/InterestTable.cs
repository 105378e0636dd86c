using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>The interest in one account: for each subject and queue group, how many subscriptions each source has. All peers share it.</summary>
internal sealed class InterestTable
{
    /// <summary>Nearly every entry has one source, so an array is the smallest and fastest map.</summary>
    private readonly Dictionary<Interest, Share[]> _shares = [];

    public bool IsEmpty => _shares.Count == 0;

    /// <summary>Everything that has subscriptions.</summary>
    public IEnumerable<Interest> All => _shares.Keys;

    /// <summary>The subscriptions of one source.</summary>
    public int CountOf(Interest interest, InterestSource source) =>
        _shares.TryGetValue(interest, out var shares) && IndexOf(shares, source) is >= 0 and var index ? shares[index].Count : 0;

    /// <summary>The subscriptions of all sources that a peer hears of.</summary>
    public int WeightFor(Peer peer, Interest interest)
    {
        var weight = 0;
        foreach (var share in _shares.GetValueOrDefault(interest, []))
        {
            weight += share.Source.IsToldTo(peer) ? share.Count : 0;
        }

        return weight;
    }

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

    private readonly record struct Share(InterestSource Source, int Count);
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
    /// <summary>A peer hears of exactly the interest that its messages would reach, and so never of its own.</summary>
    public bool IsToldTo(Peer listener) => Peer is null ? listener.IsIn(Scope) : listener.ForwardsTo(Peer);
}
