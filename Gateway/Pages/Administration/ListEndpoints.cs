using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Lists of thousands of streams, channels and their readers, from one census.</summary>
internal sealed class ListEndpoints(
    IChannelAdministration channels, IClusterAdministration cluster, StreamingOptions options, IStreamAdministration? jetStream = null,
    StreamHistory? history = null)
{
    /// <summary>Maps <c>GET /bayou/summary</c>, <c>GET /bayou/streams</c> and <c>GET /bayou/consumers</c>.</summary>
    public void Map(IEndpointRouteBuilder endpoints)
    {
        AdministrationResponder.MapPage(endpoints, "/bayou/summary", SummarizeAsync);
        AdministrationResponder.MapPage(endpoints, "/bayou/streams", ListStreamsAsync);
        AdministrationResponder.MapPage(endpoints, "/bayou/consumers", ListConsumersAsync);
    }

    /// <summary>Whether streams and consumers are asked for, and not the channels and subscriptions of NATS Streaming.</summary>
    private static bool IsForJetStream(IQueryCollection query) => query["protocol"].ToString() switch
    {
        "" or "jetstream" => true,
        "stan" => false,
        var other => throw new MonitoringQueryException($"There is no protocol \"{other}\". Allowed are: jetstream, stan"),
    };

    private async Task<SummaryReport> SummarizeAsync(IQueryCollection query)
    {
        var all = (await channels.CountAsync()).Channels.Where(channel => query.Shows(ChannelKey.Parse(channel.Channel).Account)).ToList();
        var readers = all.SelectMany(static channel => channel.Readers).ToList();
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
            Unavailable = all.Count(static channel => channel.Count is not { HasQuorum: true, IsStopped: false }),
            Absent = cluster.Absent,
        };
    }

    private async Task<StreamsReport> ListStreamsAsync(IQueryCollection query)
    {
        var (isStream, census) = (IsForJetStream(query), await channels.CountAsync());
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

    private async Task<ConsumersReport> ListConsumersAsync(IQueryCollection query)
    {
        var (isConsumer, stream, census) = (IsForJetStream(query), query["stream"].ToString(), await channels.CountAsync());
        var page = ConsumerOverview.Order.Select(
            from channel in census.Channels
            where stream.Length == 0 || stream == channel.Stream || stream == channel.Channel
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
