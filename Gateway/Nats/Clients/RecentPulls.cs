namespace Bayou.Gateway.Clients;

/// <summary>The consumers that a client has pulled from last, so that an operator can find the client behind a consumer.</summary>
internal sealed class RecentPulls
{
    private const int MaxCount = 64;

    private volatile Pull[] _pulls = [];

    /// <summary>On the connection's read loop. Allocates only for a consumer that is new here.</summary>
    public void Note(string account, ReadOnlySpan<char> consumer, TimeSpan now)
    {
        if (Find(account, consumer) is { } known)
        {
            known.Time = now;
            return;
        }

        _pulls = [.. _pulls.OrderBy(static pull => pull.Time).TakeLast(MaxCount - 1), new Pull(account, consumer.ToString()) { Time = now }];
    }

    /// <summary>When the client pulled from a consumer last; null if it has not. Any thread.</summary>
    public TimeSpan? TimeOf(string account, string consumer) => Find(account, consumer)?.Time;

    private Pull? Find(string account, ReadOnlySpan<char> consumer)
    {
        foreach (var pull in _pulls)
        {
            if (consumer.SequenceEqual(pull.Consumer) && pull.Account == account)
            {
                return pull;
            }
        }

        return null;
    }

    private sealed record Pull(string Account, string Consumer)
    {
        public TimeSpan Time { get; set; }
    }
}
