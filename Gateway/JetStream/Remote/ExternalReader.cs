using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Remote;

/// <summary>Reads an external origin by one consumer after the other: whenever a delivery is lost, or the consumer falls silent, the next one begins.</summary>
internal sealed class ExternalReader(RemoteApi api, ExternalConsumers consumers, StoredMessages stored) : IExternalReader
{
    private const int MaxStalledHeartbeats = 10;

    /// <summary>After this silence the origin is asked whether the consumer is still there.</summary>
    private static readonly TimeSpan Silence = 3 * PushSession.Heartbeat;

    /// <summary>
    /// A consumer is given up if not even that is answered for so long. The limit grows if the request for the next one times out too, because then a large
    /// message, or the messages of another copy, may be filling a slow line.
    /// </summary>
    private static readonly TimeSpan FirstPatience = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan LongestPatience = TimeSpan.FromMinutes(10);

    /// <summary>The shortest time between two consumers, for each of which the other server has some work.</summary>
    private static readonly TimeSpan Spacing = TimeSpan.FromMilliseconds(500);

    private PushSession? _session;
    private TimeSpan _patience = FirstPatience;
    private long? _opened;
    private long _heard;
    private long _heardCount;
    private bool _isUnheard;
    private bool _hasTimedOut;

    public SourceStats Stats { get; private set; } = new();

    public async Task<StreamExcerpt> ReadAsync(ulong after, long since, long newest, CancellationToken end)
    {
        try
        {
            if (_session is null)
            {
                after = await OpenAsync(after, since, newest, end);
            }

            return await ReadAsync(_session!, after, end);
        }
        catch (IOException exception)
        {
            Stats = Stats with { Trouble = exception.Message };
            _hasTimedOut |= exception.InnerException is TimeoutException;
            await RewindAsync();
            throw;
        }
    }

    public async Task RewindAsync()
    {
        if (_session is { } session)
        {
            _session = null;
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
        await RewindAsync();
        await api.DisposeAsync();
    }

    private async Task<ulong> OpenAsync(ulong after, long since, long newest, CancellationToken end)
    {
        if (_opened is { } opened && Spacing - api.Time.GetElapsedTime(opened) is { Ticks: > 0 } rest)
        {
            await Task.Delay(rest, api.Time, end);
        }

        _opened = api.Time.GetTimestamp();
        (_session, after) = await consumers.OpenAsync(after, since, newest, end);
        (_heard, _heardCount) = (api.Time.GetTimestamp(), 0);
        (_patience, _hasTimedOut) = (_hasTimedOut ? TimeSpan.FromTicks(Math.Min(4 * _patience.Ticks, LongestPatience.Ticks)) : FirstPatience, false);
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

        // Only a session that was over before the read is sure to have given all that it had.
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

    /// <summary>Ends a silent session, unless the silence may be that of a slow line.</summary>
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
        if (session.Pushed.HeardCount != _heardCount || (exists is null && silence < _patience))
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
