using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Tells the work queues that this silo leads which wildcard subscriptions they wait for. That takes a reading of all sessions and all wildcard durables, so
/// channels that ask at about the same time share one.
/// </summary>
public sealed partial class WildcardSubscribers(ReplicaHost host, SessionDirectory sessions, TimeProvider time, ILogger<WildcardSubscribers> logger)
    : IWildcardSubscribers
{
    /// <summary>Questions are gathered for this many times as long as the last reading took, so that they cannot keep a large server busy.</summary>
    private const int RestFactor = 10;

    private static readonly TimeSpan ShortestRest = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Task<Reading?>? _next;
    private TimeSpan _rest = ShortestRest;

    /// <summary>Begins to answer. Until then no work queue that a wildcard subscription could need removes acknowledged messages.</summary>
    public void Start() => host.Registry.Wildcards = this;

    async Task<IReadOnlyList<ExpectedSubscriber>?> IWildcardSubscribers.FindAsync(ChannelName channel, GroupId group)
    {
        Task<Reading?> next;
        lock (_gate)
        {
            next = _next ??= ReadAsync(_rest);
        }

        if (await next is not { } reading)
        {
            return null;
        }

        return
        [
            .. Matching(reading.Durables).Where(durable => durable.Expects(group))
                .Select(static durable => new ExpectedSubscriber(durable.Pattern, $"durable {durable.Durable}", durable.Durable)),
            .. Matching(reading.Connected).Where(wildcard => wildcard.JoinedTo is null || wildcard.JoinedTo < group.Value)
                .Select(static wildcard => new ExpectedSubscriber(
                    wildcard.Pattern, $"client {wildcard.Request.Client}", AckSecret: wildcard.JoinedTo is null ? null : wildcard.Request.AckSecret)),
        ];

        IEnumerable<T> Matching<T>(ILookup<string, T> byPattern) =>
            byPattern.Where(same => ChannelKey.Matches(same.Key, channel.Value)).SelectMany(static same => same);
    }

    async Task<IReadOnlyList<string>> IWildcardSubscribers.ListClientsAsync(string durable) =>
    [
        .. (await sessions.ListAsync()).Where(session => session.Value.Wildcards.Values.Any(wildcard => wildcard.DurableKey == durable))
            .Select(static session => session.Key),
    ];

    void IWildcardSubscribers.Report(ChannelName channel, ExpectedSubscriber missing) => LogMissing(channel.Value, missing.Name, missing.Pattern);

    private async Task<Reading?> ReadAsync(TimeSpan rest)
    {
        await Task.Delay(rest, time).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _next = null;
        }

        try
        {
            await host.Metadata.PassBarrierAsync();
            var begun = time.GetTimestamp();
            var reading = new Reading(
                (await sessions.ListAsync()).Values.SelectMany(static session => session.Wildcards.Values)
                    .ToLookup(static wildcard => wildcard.Pattern, StringComparer.Ordinal),
                (await WildcardRow.ListAsync(host.Metadata)).ToLookup(static row => row.Pattern, StringComparer.Ordinal));
            lock (_gate)
            {
                _rest = TimeSpan.FromTicks(Math.Clamp(time.GetElapsedTime(begun).Ticks * RestFactor, ShortestRest.Ticks, LongestRest.Ticks));
            }

            return reading;
        }
        catch (Exception exception)
        {
            // Whatever has failed, the channels keep their messages and ask again.
            LogNotRead(exception);
            return null;
        }
    }

    [LoggerMessage(2114, LogLevel.Warning,
        "Channel \"{Channel}\" keeps acknowledged messages for {Subscriber}, whose wildcard subscription to {Pattern} has not joined it. "
        + "To give up a durable: bayou channel delete-durable")]
    private partial void LogMissing(string channel, string subscriber, string pattern);

    [LoggerMessage(2115, LogLevel.Debug, "Reading the wildcard subscriptions failed, retrying")]
    private partial void LogNotRead(Exception exception);

    private sealed record Reading(ILookup<string, WildcardSubscription> Connected, ILookup<string, WildcardRow> Durables);
}
