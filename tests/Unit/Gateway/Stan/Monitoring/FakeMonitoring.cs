using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Unit.Gateway.Stan.Monitoring;

/// <summary>A silo with the state that a test sets.</summary>
internal sealed class FakeMonitoring : IMonitoringGrain
{
    public StreamingTotals Totals { get; init; } = new(0, 0, 0, 0, 0);

    public LimitStats Limits { get; init; } = new(0, new ChannelLimits(), []);

    public IReadOnlyList<ChannelStats> Channels { get; init; } = [];

    public IReadOnlyList<ClientStats> Clients { get; init; } = [];

    /// <summary>Exception of every call; null for an answer.</summary>
    public Exception? Failure { get; init; }

    public Task<StreamingTotals> GetTotalsAsync() => Answer(Totals);

    public Task<AccountUsage[]> GetAccountUsageAsync(string account) =>
        Answer<AccountUsage[]>([new AccountUsage(Replicas: 1, Totals.Channels, Totals.Consumers, Totals.Bytes)]);

    public Task<LimitStats> GetLimitsAsync() => Answer(Limits);

    public Task<StatsPage<string>> GetChannelNamesAsync(int offset, int limit) =>
        Answer(Page([.. Channels.Select(channel => channel.Name)], offset, limit));

    public Task<StatsPage<ChannelStats>> GetChannelsAsync(int offset, int limit) => Answer(Page(Channels, offset, limit));

    public Task<StatsPage<ChannelStats>> FindChannelsAsync(string pattern, int offset, int limit) =>
        Answer(Page([.. Channels.Where(channel => Wildcards.Covers(pattern, channel.Name))], offset, limit));

    public Task<ChannelStats?> GetChannelAsync(ChannelName channel, bool withSubscriptions) => Answer(Channels
        .Where(one => one.Name == channel.Value)
        .Select(one => withSubscriptions ? one : one with { Subscriptions = [] })
        .FirstOrDefault());

    public Task<StatsPage<ClientStats>> GetClientsAsync(int offset, int limit, bool withSubscriptions) =>
        Answer(Page([.. Clients.Select(one => withSubscriptions ? one : one with { Subscriptions = [] })], offset, limit));

    public Task<Dictionary<string, string>> GetHeartbeatInboxesAsync() => throw new NotSupportedException();

    public Task<ClientStats?> GetClientAsync(ClientId client, bool withSubscriptions) => Answer(Clients
        .Where(one => one.Id == client.Value)
        .Select(one => withSubscriptions ? one : one with { Subscriptions = [] })
        .FirstOrDefault());

    private static StatsPage<T> Page<T>(IReadOnlyList<T> items, int offset, int limit) =>
        new(items.Count, [.. items.Skip(offset).Take(limit)]);

    private Task<T> Answer<T>(T answer) => Failure is null ? Task.FromResult(answer) : Task.FromException<T>(Failure);
}
