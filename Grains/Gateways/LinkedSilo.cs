using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Links;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Gateways;

/// <summary>A silo that this gateway reaches over a link. Any thread.</summary>
internal sealed class LinkedSilo : IAnswerReceiver, IAsyncDisposable
{
    /// <summary>A silo that is silent for this long after a request gets no new ones: a process that hangs keeps its connection open.</summary>
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(1);

    /// <summary>After this much silence the silo is tried again.</summary>
    private static readonly TimeSpan LongestMistrust = TimeSpan.FromSeconds(5);

    /// <summary>A silo that has answered nothing for this long is asked something, to see whether it hangs.</summary>
    private static readonly TimeSpan ProbeAfter = TimeSpan.FromSeconds(2);

    /// <summary>As long as the other silos wait before they take over the grains of a silent one.</summary>
    private static readonly TimeSpan GiveUpAfter = TimeSpan.FromSeconds(7);

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(250);
    private static readonly PublishAnswer Lost = new() { Error = Refusals.LeadershipLost, Retry = (uint)PublishRetry.Elsewhere };

    private readonly OpenRequests<PublishAnswer> _requests;
    private readonly RequestLink _link;
    private readonly ITimer _timer;
    private readonly Func<bool> _isLost;
    private readonly Action _onLost;
    private readonly TimeProvider _time;

    /// <summary>Timestamp of the first request since the silo last answered; 0 if there was none.</summary>
    private long _askedAt;

    /// <summary>Ticks since the silo last answered. Counted and not timed, so that a pause of this process is not taken for its silence.</summary>
    private int _silentTicks;

    /// <summary>Whether the silo has answered since its loss was last reported.</summary>
    private bool _wasHeard;

    public LinkedSilo(string name, LinkAddress address, LinkOptions options, Action onLost, TimeProvider time, ILogger logger)
    {
        Address = address;
        _onLost = onLost;
        _time = time;
        _requests = new(time, CallTimes.Of(time).LinkTimeout, firstNumber: 1, Lost, isFollowedAtOnce: true);
        _isLost = () => _link?.IsConnected != true;
        _link = new RequestLink(name, address, this, options, time, logger);
        _timer = time.CreateTimer(_ => Tick(), state: null, TickInterval, TickInterval);
    }

    public LinkAddress Address { get; }

    /// <summary>Whether the silo is connected and not suspected of hanging.</summary>
    public bool IsAnswering => _link.IsConnected && !(SilentFor > LongestSilence && SilentFor < LongestMistrust);

    /// <summary>Whether the silo keeps its connection open, and has answered nothing for so long that no call should go through it.</summary>
    public bool IsHanging => Volatile.Read(ref _silentTicks) * TickInterval >= GiveUpAfter;

    private TimeSpan SilentFor => Volatile.Read(ref _askedAt) is var asked and not 0 ? _time.GetElapsedTime(asked) : TimeSpan.Zero;

    /// <summary>Queues a request for the next <see cref="Flush"/>. The answer's continuation may run on the socket event thread.</summary>
    public Task<PublishAnswer> Ask(ChannelRequestKind kind, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> content)
    {
        if (_askedAt == 0 || SilentFor > LongestMistrust)
        {
            Volatile.Write(ref _askedAt, _time.GetTimestamp());
        }

        var (number, answer) = _requests.Add(_isLost);
        Span<byte> head = stackalloc byte[ChannelRequest.HeadBytes(channel)];
        ChannelRequest.WriteHead(head, number, kind, channel);
        if (!_link.TryAdd(head, content))
        {
            _requests.Answer(number, Lost);
        }

        return answer;
    }

    /// <inheritdoc cref="RequestLink.Flush"/>
    public void Flush() => _link.Flush();

    public void OnAnswer(ReadOnlyMemory<byte> frame)
    {
        Volatile.Write(ref _askedAt, 0);
        Volatile.Write(ref _silentTicks, 0);
        Volatile.Write(ref _wasHeard, true);
        var answer = PublishAnswer.Parser.ParseFrom(frame.Span);
        _requests.Answer(answer.Request, answer);
    }

    public void OnBroken()
    {
        _requests.Tick();
        ReportLoss();
    }

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        await _link.DisposeAsync();
        ReportLoss();
    }

    private void ReportLoss()
    {
        if (Interlocked.Exchange(ref _wasHeard, false))
        {
            _onLost();
        }
    }

    /// <summary>Fails lost requests, and flushes the link: a publisher that switches leader between queuing and flushing leaves its batch here.</summary>
    private void Tick()
    {
        _requests.Tick();
        if (_isLost())
        {
            // A link that a firewall keeps out says nothing about the silo.
            Volatile.Write(ref _silentTicks, 0);
        }
        else if (Interlocked.Increment(ref _silentTicks) % (int)(ProbeAfter / TickInterval) == 0)
        {
            _ = Ask(ChannelRequestKind.Locate, channel: default, content: default);
        }

        if (IsHanging)
        {
            ReportLoss();
        }

        _link.Flush();
    }
}
