using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The users of one account whose connections to this server share limits. A user is here while it has a connection, and afterwards until its rates have
/// recovered, so that it gains nothing by connecting again. Any thread.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="onReached">Called with the name of each limit that refuses or slows a connection.</param>
internal sealed class LimitedUsers(TimeProvider time, Action<string> onReached)
{
    private readonly Dictionary<string, UserUsage> _users = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _users.Count;
            }
        }
    }

    /// <summary>Admits a connection; null if its user has reached the limit of connections.</summary>
    /// <param name="user">The user; null for a connection that has its limits to itself.</param>
    /// <param name="limits">The limits of its login.</param>
    /// <param name="device">Its id as an MQTT client, or null. Such a client replaces its own former connection, which may be dead.</param>
    /// <param name="isAdmitted">Whether it is logged in already, and only its limits have changed.</param>
    public UserSeat? TryEnter(string? user, AccountLimits limits, string? device, bool isAdmitted)
    {
        lock (_gate)
        {
            var usage = (user is null ? null : _users.GetValueOrDefault(user)) ?? new UserUsage(user, time);
            if (isAdmitted)
            {
                usage.Messages.Forgive();
                usage.Bytes.Forgive();
            }
            else if (usage.Seats.Count >= limits.MaxConnections && (device is null || usage.Seats.Count(other => other.Device == device) != 1))
            {
                onReached("user_max_connections");
                return null;
            }

            if (user is not null)
            {
                _users[user] = usage;
            }

            var seat = new UserSeat(this, usage, limits, onReached) { Device = device };
            usage.Seats.Add(seat);
            return seat;
        }
    }

    /// <summary>Counts a connection out. Called by its seat.</summary>
    public void Remove(UserUsage usage, UserSeat seat)
    {
        lock (_gate)
        {
            usage.Seats.Remove(seat);
        }

        Forget(usage);
    }

    private void Forget(UserUsage usage)
    {
        lock (_gate)
        {
            usage.Expiry?.Dispose();
            if (usage.Seats.Count > 0 || usage.Name is not { } user || _users.GetValueOrDefault(user) != usage)
            {
                return;
            }

            var debt = TimeSpan.FromTicks(Math.Max(usage.Messages.Debt.Ticks, usage.Bytes.Debt.Ticks));
            if (debt > TimeSpan.Zero)
            {
                usage.Expiry = time.CreateTimer(_ => Forget(usage), state: null, TimerRange.Fit(debt), Timeout.InfiniteTimeSpan);
            }
            else
            {
                _users.Remove(user);
            }
        }
    }
}

/// <summary>The connections and rates of one user. Changed under the lock of its <see cref="LimitedUsers"/>; the rates have their own.</summary>
internal sealed class UserUsage(string? name, TimeProvider time)
{
    public string? Name => name;

    public HashSet<UserSeat> Seats { get; } = [];

    public PublishPace Messages { get; } = new(time, isExact: true);

    public PublishPace Bytes { get; } = new(time, isExact: true);

    /// <summary>Removes a user without connections.</summary>
    public ITimer? Expiry { get; set; }
}

/// <summary>One connection's place among those of its user. Two JWTs of a user may have different limits, so each seat has its own. Any thread.</summary>
internal sealed class UserSeat(LimitedUsers users, UserUsage usage, AccountLimits limits, Action<string> onReached)
{
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public AccountLimits Limits => limits;

    /// <summary>The id of an MQTT client; null for others.</summary>
    public string? Device { get; init; }

    /// <summary>The connections that the user has.</summary>
    public int ConnectionCount => usage.Seats.Count;

    /// <summary>Completes when these limits no longer apply to the connection.</summary>
    public Task Left => _left.Task;

    public bool IsOf(LimitedUsers account, string? user) => account == users && usage.Name == user;

    /// <summary>Counts a message, and returns how long it must wait.</summary>
    public TimeSpan Take(int bytes)
    {
        var forMessages = limits.MaxMessagesPerSecond is { } messageRate ? usage.Messages.Take(1, messageRate) : TimeSpan.Zero;
        var forBytes = limits.MaxBytesPerSecond is { } byteRate ? usage.Bytes.Take(bytes, byteRate) : TimeSpan.Zero;
        var pause = forMessages > forBytes ? forMessages : forBytes;
        if (pause > TimeSpan.Zero)
        {
            onReached(pause == forMessages ? "user_max_messages_per_second" : "user_max_bytes_per_second");
        }

        return pause;
    }

    public void Leave()
    {
        _left.TrySetResult();
        users.Remove(usage, this);
    }
}
