using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Lists of thousands of streams, channels and their readers, from one census.</summary>
internal sealed class ListEndpoints(
    IChannelAdministration channels, IClusterAdministration cluster, StreamingOptions options, IStreamAdministration? jetStream = null,
    StreamHistory? history = null)
{
    public async Task<SummaryReport> SummarizeAsync(SummaryQuery query)
    {
        var all = (await channels.CountAsync()).Channels.Where(channel => query.Shows(ChannelKey.Parse(channel.Channel).Account)).ToList();
        var readers = all.SelectMany(static channel => channel.Readers).ToList();
        var stuck = all.SelectMany(static channel => channel.Readers.Where(static reader => reader.IsStuck)
            .Select(reader => ConsumerOverview.Of(channel, reader))).ToList();
        return new SummaryReport
        {
            ClusterId = options.ClusterId,
            Jetstream = jetStream is not null,
            Streams = all.Count(static channel => channel.IsStream),
            Channels = all.Count(static channel => !channel.IsStream),
            Messages = all.Sum(static channel => channel.Count?.Messages ?? 0),
            Bytes = all.Sum(static channel => channel.Count?.Bytes ?? 0),
            Consumers = readers.Count(static reader => reader.IsConsumer),
            Subscriptions = readers.Count(static reader => !reader.IsConsumer),
            StalledConsumers = readers.Count(static reader => reader is { IsConsumer: true, IsStalled: true }),
            StalledSubscriptions = readers.Count(static reader => reader is { IsConsumer: false, IsStalled: true }),
            StuckConsumers = stuck.Count,
            FirstStuck = stuck.MinBy(static row => $"{row.Stream} {row.Name}", StringComparer.Ordinal),
            Unavailable = all.Count(static channel => channel.Count is not { HasQuorum: true, IsStopped: false }),
            Absent = cluster.Absent,
        };
    }

    public async Task<StreamsReport> ListStreamsAsync(StreamsQuery query)
    {
        var (isStream, census) = (query.Protocol == ListedProtocol.Jetstream, await channels.CountAsync());
        var page = StreamOverview.Order.Select(
            from channel in census.Channels
            where channel.IsStream == isStream && query.Shows(ChannelKey.Parse(channel.Channel).Account)
            select StreamOverview.Of(channel, history),
            query);
        return new StreamsReport
        {
            Offset = page.Offset,
            Limit = page.Limit,
            Count = page.Rows.Count,
            Total = page.Total,
            Streams = page.Rows,
            Unanswered = census.Unanswered,
        };
    }

    public async Task<ConsumersReport> ListConsumersAsync(ConsumersQuery query)
    {
        var (isConsumer, stream, census) = (query.Protocol == ListedProtocol.Jetstream, query.Stream, await channels.CountAsync());
        var page = ConsumerOverview.Order.Select(
            from channel in census.Channels
            where stream is null || stream == channel.Stream || stream == channel.Channel
            where query.Shows(ChannelKey.Parse(channel.Channel).Account)
            from reader in channel.Readers
            where reader.IsConsumer == isConsumer
            select ConsumerOverview.Of(channel, reader),
            query);
        return new ConsumersReport
        {
            Offset = page.Offset,
            Limit = page.Limit,
            Count = page.Rows.Count,
            Total = page.Total,
            Consumers = page.Rows,
            Unanswered = census.Unanswered,
        };
    }
}

public sealed record SummaryQuery : IAccountQuery, IAccountRequest
{
    public string? Account { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Account = account.Name };
}

public sealed record StreamsQuery : ListQuery<StreamColumn>, IAccountQuery, IAccountRequest
{
    public string? Account { get; init; }

    /// <summary>With stan, the channels and subscriptions of NATS Streaming.</summary>
    public ListedProtocol Protocol { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Account = account.Name };
}

public sealed record ConsumersQuery : ListQuery<ConsumerColumn>, IAccountQuery, IAccountRequest
{
    public string? Account { get; init; }

    /// <inheritdoc cref="StreamsQuery.Protocol"/>
    public ListedProtocol Protocol { get; init; }

    /// <summary>Only those of this stream.</summary>
    public string? Stream { get; init; }

    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Account = account.Name, Stream = account.Qualify(Stream) };
}

public enum ListedProtocol
{
    Jetstream,
    Stan,
}

public enum StreamColumn
{
    Name,
    Subjects,
    Messages,
    Bytes,
    Rate,
    Replicas,
    Leader,
    Consumers,
    Stalled,
    MaxLag,
    Pending,
}

public enum ConsumerColumn
{
    Stream,
    Name,
    Filters,
    Members,
    State,
    LastSent,
    Lag,
    Pending,
}
