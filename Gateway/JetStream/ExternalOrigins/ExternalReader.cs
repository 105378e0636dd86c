using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>Reads an external origin by one consumer after the other: whenever a delivery is lost, or the consumer falls silent, the next one begins.</summary>
internal sealed class ExternalReader(RemoteApi api, ExternalConsumers consumers, StoredMessages stored) : IExternalReader
{
    private const int MaxStalledHeartbeats = 10;

    /// <summary>After this silence the origin is asked whether the consumer is still there.</summary>
    private static readonly TimeSpan Silence = 3 * PushSession.Heartbeat;

    /// <summary>
    /// A consumer is given up if that question has no answer for this long. The limit grows if creating the next consumer times out too, since a large message
    /// or another copy may then be filling a slow connection.
    /// </summary>
    private static readonly TimeSpan FirstTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan LongestTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Minimum time between the creation of two consumers, since each costs the other server some work.</summary>
    private static readonly TimeSpan Spacing = TimeSpan.FromMilliseconds(500);

    private CancellationTokenSource _return = new();

    /// <summary>Cancelled once the origin has come back on a new connection. Answers and deliveries that were on their way are lost then.</summary>
    private CancellationToken _returned;

    private PushSession? _session;
    private StreamIncarnation? _origin;
    private TimeSpan _timeout = FirstTimeout;
    private long? _opened;
    private long _heard;
    private long _heardCount;
    private bool _isUnheard;
    private bool _hasTimedOut;

    public SourceStats Stats { get; private set; } = new();

    public ulong StoredFrom { get; set; }

    /// <summary>The watches that call <see cref="OnReturned"/>, which end with the reader.</summary>
    public IReadOnlyList<IDisposable> Watches { get; set; } = [];

    /// <summary>Tells the reader that the origin's API has been announced again, so that it waits no longer for what was lost. Any thread.</summary>
    public void OnReturned() => _ = Interlocked.Exchange(ref _return, new()).CancelAsync();

    public async Task<StreamExcerpt> ReadAsync(ulong after, long since, long newest, long created, CancellationToken end)
    {
        while (true)
        {
            if (_session is { } running && consumers.Window.IsOutgrownBy(CountsOf(running)))
            {
                await RewindAsync();
            }

            if (_session is null)
            {
                await PauseAsync(end);
            }

            using var either = CancellationTokenSource.CreateLinkedTokenSource(_returned, end);
            try
            {
                var begun = _session is null ? await OpenAsync(after, since, newest, created, either.Token) : after;
                var excerpt = begun is { } position ? await ReadAsync(_session!, position, either.Token) : new StreamExcerpt([], 0, 0) { IsReplaced = true };
                return excerpt with { Origin = _origin };
            }
            catch (OperationCanceledException) when (!end.IsCancellationRequested)
            {
                await RewindAsync();
            }
            catch (IOException exception)
            {
                Stats = Stats with { Trouble = exception.Message };
                _hasTimedOut |= exception.InnerException is TimeoutException;
                await RewindAsync();
                throw;
            }
        }
    }

    public async Task RewindAsync()
    {
        if (_session is { } session)
        {
            _session = null;
            consumers.Window.Adapt(CountsOf(session));
            await session.DisposeAsync();
        }
    }

    public async Task LeaveAsync()
    {
        await RewindAsync();
        await consumers.LeaveAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var watch in Watches)
        {
            watch.Dispose();
        }

        await RewindAsync();
        await api.DisposeAsync();
    }

    /// <summary>
    /// Whether the origin was replaced by another stream, in cases where the times of its messages do not show it. A different creation time alone is no proof,
    /// since nats-server may move it forward in a restart. But the last message of the same stream is never older than its copy.
    /// </summary>
    internal static bool IsAnother(RemoteStream stream, ulong after, long newest, long created) =>
        UnixTime.ToNanoseconds(stream.Created) is var found && created != 0 && found != created && stream.State is var state
        && (state.LastSequence < after
            || (found <= newest && state.Messages > 0 && (found < created || UnixTime.ToNanoseconds(state.LastTime) < newest)))
        && (state.Messages == 0 || UnixTime.ToNanoseconds(state.FirstTime) >= found);

    /// <summary>Only a consumer that was made from here, and that waits for flow control, has a window to choose.</summary>
    private SessionCounts CountsOf(PushSession session) => session.AcksByFlowControl && !consumers.IsPrepared ? session.Pushed.Counts : default;

    private async Task PauseAsync(CancellationToken end)
    {
        if (_opened is { } opened && Spacing - api.Time.GetElapsedTime(opened) is { Ticks: > 0 } rest)
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(_returned, end);
            await Task.Delay(rest, api.Time, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        end.ThrowIfCancellationRequested();
        (_opened, _returned) = (api.Time.GetTimestamp(), Volatile.Read(ref _return).Token);
    }

    /// <summary>Begins a session, and returns the position at which it begins; null if that belongs to an origin that was replaced.</summary>
    private async Task<ulong?> OpenAsync(ulong after, long since, long newest, long created, CancellationToken end)
    {
        var stream = await consumers.TryInspectAsync(isExpected: created != 0, end);
        _origin = stream is null ? null : new StreamIncarnation(0, UnixTime.ToNanoseconds(stream.Created));
        if (stream is not null && IsAnother(stream, after, newest, created))
        {
            return null;
        }

        var isAllStored = StoredFrom > 0 && stream?.State.FirstSequence >= StoredFrom;
        (_session, after) = await consumers.OpenAsync(after, since, newest, isAllStored, end);
        (_heard, _heardCount) = (api.Time.GetTimestamp(), 0);
        (_timeout, _hasTimedOut) = (_hasTimedOut ? Backoff.After(failureCount: 2, _timeout, LongestTimeout) : FirstTimeout, false);
        return after;
    }

    private async Task<StreamExcerpt> ReadAsync(PushSession session, ulong after, CancellationToken end)
    {
        var wasOver = session.Pushed.IsOver;
        var (messages, pendingCount) = await session.ReadAsync(after, end);
        _isUnheard = session.IsUnheard ?? _isUnheard;
        var unheard = _isUnheard ? "acks and answers to flow control do not reach the origin: they need the subjects $JS.FC.> and $JS.ACK.>" : null;
        if (session.Pushed.HeardCount is var count && count != _heardCount)
        {
            (_heard, _heardCount) = (api.Time.GetTimestamp(), count);
            Stats = Stats with { LastActive = UnixTime.ToNanoseconds(api.Time.GetUtcNow()), Trouble = unheard };
        }

        Stats = Stats with { Lag = pendingCount + (ulong)messages.Count };
        if (messages.Count > 0)
        {
            return new StreamExcerpt([.. messages.Select(stored.Seal)], messages[^1].Sequence, pendingCount) { IsOfWorkQueue = session.Acknowledges };
        }

        // A session is known to be drained only if it had ended before this read.
        if (wasOver)
        {
            await RewindAsync();
            return new StreamExcerpt([], session.Pushed.ReplacedAfter ?? after, pendingCount) { IsReplaced = session.Pushed.ReplacedAfter is not null };
        }

        await CheckAsync(session, end);
        return session.Pushed.StalledCount < MaxStalledHeartbeats
            ? new StreamExcerpt([], after, pendingCount)
            : throw new IOException(unheard ?? "the origin gets no answers to its flow control on $JS.FC.>");
    }

    /// <summary>Ends a silent session, unless the silence may be that of a slow connection.</summary>
    private async Task CheckAsync(PushSession session, CancellationToken end)
    {
        var silence = api.Time.GetElapsedTime(_heard);
        if (silence < Silence)
        {
            return;
        }

        Stats = Stats with { Trouble = Stats.Trouble ?? "the origin is silent" };
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(end);
        var (news, asked) = (session.Pushed.News, session.ExistsAsync(asking.Token));
        if (await Task.WhenAny(news, asked) == news)
        {
            await asking.CancelAsync();
            await ((Task)asked).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }

        var exists = await asked;
        if (session.Pushed.HeardCount != _heardCount || (exists is null && silence < _timeout))
        {
            return;
        }

        await RewindAsync();
        if (exists == true && _heardCount == 0)
        {
            throw new IOException("the origin answers, but its deliveries do not arrive: the subjects below \"deliver\" must be imported and permitted");
        }
    }
}
