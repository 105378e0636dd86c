using Bayou.Grains.Interfaces;

namespace Bayou.Grains.Consumers;

/// <summary>
/// How often messages that are pending were delivered in vain: their ack wait ran out, or their receiver left. What was delivered in vain as often as the
/// channel's policy allows is given up. Counts nothing where the policy does not ask for it.
/// </summary>
public sealed class FailedDeliveries
{
    /// <summary>A subscription gets nothing new while so many that it gave up wait for their end, as they do when the dead-letter channel takes none.</summary>
    private const int MaxWaiting = 1024;

    /// <summary>For all subscriptions whose policy does not count: most of them, so that it costs them nothing.</summary>
    private static readonly FailedDeliveries Uncounted = new(ChannelPolicy.Default, new Dictionary<ulong, uint>());

    private ChannelPolicy _policy;
    private readonly Dictionary<ulong, uint> _counts;
    private readonly HashSet<ulong> _news = [];
    private readonly SortedSet<ulong> _givenUp = [];

    private FailedDeliveries(ChannelPolicy policy, IReadOnlyDictionary<ulong, uint> counts)
    {
        _policy = policy;
        _counts = new Dictionary<ulong, uint>(counts);
        _givenUp.UnionWith(counts.Where(message => IsTooOften(message.Value)).Select(message => message.Key));
    }

    /// <summary>
    /// Messages that have reached the delivery limit. They are not delivered again, and stay pending until they are acknowledged or the delivery ends them.
    /// </summary>
    public IReadOnlyCollection<ulong> GivenUp => _givenUp;

    /// <summary>Messages whose count has changed since <see cref="ClearNews"/>.</summary>
    public IReadOnlyCollection<ulong> News => _news;

    internal bool HoldsBack => _givenUp.Count >= MaxWaiting;

    /// <summary>Goes on from what the log knows; null for nothing.</summary>
    public static FailedDeliveries Of(ChannelPolicy policy, IReadOnlyDictionary<ulong, uint>? counts) =>
        policy.CountsDeliveries ? new FailedDeliveries(policy, counts ?? new Dictionary<ulong, uint>()) : Uncounted;

    public uint CountOf(ulong sequence) => _counts.GetValueOrDefault(sequence);

    /// <summary>The log has the news, or is about to.</summary>
    public void ClearNews() => _news.Clear();

    /// <summary>The log did not take what it was told about a message.</summary>
    public void Renew(ulong sequence)
    {
        if (_counts.ContainsKey(sequence))
        {
            _news.Add(sequence);
        }
    }

    /// <summary>Another policy holds from now on; messages that it does not give up are returned.</summary>
    internal IReadOnlyList<ulong> Change(ChannelPolicy policy)
    {
        _policy = policy;
        List<ulong> reprieved = [.. _givenUp.Where(sequence => !IsTooOften(CountOf(sequence)))];
        _givenUp.ExceptWith(reprieved);
        return reprieved;
    }

    internal bool IsGivenUp(ulong sequence) => _givenUp.Contains(sequence);

    /// <summary>Counts one more; true if that was the last.</summary>
    internal bool Add(ulong sequence)
    {
        if (!_policy.CountsDeliveries)
        {
            return false;
        }

        var count = CountOf(sequence) + 1;
        _counts[sequence] = count;
        _news.Add(sequence);
        return IsTooOften(count) && _givenUp.Add(sequence);
    }

    /// <summary>A message is not pending any more.</summary>
    internal void Forget(ulong sequence)
    {
        if (_counts.Count > 0 && _counts.Remove(sequence))
        {
            _news.Remove(sequence);
            _givenUp.Remove(sequence);
        }
    }

    private bool IsTooOften(uint count) => _policy.MaxDeliveries > 0 && count >= _policy.MaxDeliveries;
}
