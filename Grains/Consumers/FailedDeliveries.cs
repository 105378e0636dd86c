using Bayou.Grains.Interfaces;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Counts the failed deliveries of pending messages: the ack wait ran out, or the receiver left. A message that reaches the delivery limit of the channel's
/// policy is given up. Counts nothing unless the policy asks for it.
/// </summary>
public sealed class FailedDeliveries
{
    /// <summary>A subscription gets no new messages while this many given-up ones wait to be ended, as when the dead-letter channel takes none.</summary>
    private const int MaxWaiting = 1024;

    /// <summary>The count of a message that was given up under a lower limit. The log has only counts, and no later limit is above this one.</summary>
    private const uint Final = int.MaxValue;

    /// <summary>Flags in the count of a consumer with dead letters, which put it above every limit. Format level 4.</summary>
    private const uint Terminated = 1U << 31;

    /// <summary>With <see cref="Terminated"/>: the dead letter is stored, and the message stays to hold up its key.</summary>
    private const uint Parked = 1U << 30;

    /// <summary>Shared by all subscriptions whose policy does not count deliveries, which is most of them, so that they allocate nothing.</summary>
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

    /// <summary>Resumes from the counts in the log, which may be null.</summary>
    public static FailedDeliveries Of(ChannelPolicy policy, IReadOnlyDictionary<ulong, uint>? counts) =>
        policy.CountsDeliveries ? new FailedDeliveries(policy, counts ?? new Dictionary<ulong, uint>()) : Uncounted;

    public uint CountOf(ulong sequence) => _counts.GetValueOrDefault(sequence);

    /// <summary>Forgets which counts changed, once they are in the log or on their way there.</summary>
    public void ClearNews() => _news.Clear();

    /// <summary>Has a message's count reported again: its wait has changed, or its report failed to reach the log.</summary>
    public void Renew(ulong sequence)
    {
        if (_counts.ContainsKey(sequence))
        {
            _news.Add(sequence);
        }
    }

    /// <summary>Applies a new policy; messages that were given up stay so.</summary>
    internal void Change(ChannelPolicy policy)
    {
        _policy = policy;
        foreach (var sequence in _givenUp.Where(sequence => !IsTooOften(CountOf(sequence))))
        {
            _counts[sequence] = Final;
            _news.Add(sequence);
        }
    }

    internal bool IsGivenUp(ulong sequence) => _givenUp.Contains(sequence);

    internal bool IsTerminated(ulong sequence) => (CountOf(sequence) & (Terminated | Parked)) == Terminated;

    internal bool IsParked(ulong sequence) => CountOf(sequence) >= (Terminated | Parked);

    /// <summary>The count without its flags.</summary>
    internal uint DeliveriesOf(ulong sequence) => CountOf(sequence) is var count && count == Final ? (uint)Math.Max(1, _policy.MaxDeliveries)
        : count & ~(Terminated | Parked);

    /// <summary>Gives a message a count, so that the log shows that it was delivered, or can keep a wait for it.</summary>
    internal void NoteSent(ulong sequence)
    {
        if (_counts.TryAdd(sequence, 0))
        {
            _news.Add(sequence);
        }
    }

    /// <summary>Gives a message up, whatever the limit is.</summary>
    internal void Terminate(ulong sequence, uint deliveries) => GiveUp(sequence, Terminated | Math.Min(deliveries, Parked - 1));

    internal void Park(ulong sequence) => GiveUp(sequence, Terminated | Parked | DeliveriesOf(sequence));

    /// <summary>Makes the letter of a parked message owed again. A parked count does not say why it was given up, so the limit decides that.</summary>
    internal void Unpark(ulong sequence) => GiveUp(sequence, DeliveriesOf(sequence) | (IsTooOften(DeliveriesOf(sequence)) ? 0 : Terminated));

    /// <summary>Counts a failed delivery; true if the message is given up as a result.</summary>
    internal bool Add(ulong sequence)
    {
        if (!_policy.CountsDeliveries)
        {
            return false;
        }

        var count = CountOf(sequence) + 1;
        _counts[sequence] = count;
        _news.Add(sequence);
        return GiveUpIfTooOften(sequence);
    }

    /// <summary>True if a message has failed as often as it may, and was not given up before.</summary>
    internal bool GiveUpIfTooOften(ulong sequence) => IsTooOften(CountOf(sequence)) && _givenUp.Add(sequence);

    /// <summary>Forgets a message that is no longer pending.</summary>
    internal void Forget(ulong sequence)
    {
        if (_counts.Count > 0 && _counts.Remove(sequence))
        {
            _news.Remove(sequence);
            _givenUp.Remove(sequence);
        }
    }

    private void GiveUp(ulong sequence, uint count)
    {
        _counts[sequence] = count;
        _news.Add(sequence);
        _givenUp.Add(sequence);
    }

    private bool IsTooOften(uint count) => count >= (_policy.MaxDeliveries > 0 ? (uint)_policy.MaxDeliveries : Final);
}
