using System.Text;
using Bayou.Gateway.Stan;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages and actions for channels, their subscriptions and durables.</summary>
internal sealed class ChannelEndpoints(IChannelAdministration administration, Partition? partition = null)
{
    /// <summary>
    /// Maps <c>GET /bayou/channels</c> and <c>GET /bayou/subscriptions</c>, and <c>POST /bayou/channels/create</c>, <c>publish</c>, <c>purge</c>,
    /// <c>delete</c>, <c>delete_message</c>, <c>delete_durable</c> and
    /// <c>move_durable</c>.
    /// </summary>
    public void Map(IEndpointRouteBuilder endpoints, AdministrationResponder responder)
    {
        AdministrationResponder.MapPage(endpoints, "/bayou/channels", ReadChannelsAsync);
        AdministrationResponder.MapPage(endpoints, "/bayou/subscriptions", ReadSubscriptionsAsync);
        responder.MapAction<CreateChannelRequest>(endpoints, "/bayou/channels/create", Create);
        responder.MapAction<PublishMessageRequest>(endpoints, "/bayou/channels/publish", Publish);
        responder.MapAction<PurgeChannelRequest>(endpoints, "/bayou/channels/purge", Purge);
        responder.MapAction<DeleteChannelRequest>(endpoints, "/bayou/channels/delete", request => request.Channel is { } channel
            ? administration.DeleteAsync(channel, request.Force, request.DryRun)
            : AdministrationResponder.Missing("channel"));
        responder.MapAction<DeleteMessageRequest>(endpoints, "/bayou/channels/delete_message", DeleteMessage);
        responder.MapAction<DeleteDurableRequest>(endpoints, "/bayou/channels/delete_durable", DeleteDurable);
        responder.MapAction<MoveDurableRequest>(endpoints, "/bayou/channels/move_durable", MoveDurable);
    }

    private async Task<ChannelsReport> ReadChannelsAsync(IQueryCollection query)
    {
        var filter = ChannelFilter.Parse(query);
        var page = await ListAsync(filter, query);
        return new ChannelsReport
        {
            Offset = filter.Offset,
            Limit = filter.Limit,
            Count = page.Items.Count,
            Total = page.Total,
            Channels = [.. page.Items.Select(ChannelOverview.Of)],
            Unanswered = page.Unanswered,
        };
    }

    private async Task<SubscriptionsReport> ReadSubscriptionsAsync(IQueryCollection query)
    {
        var filter = ChannelFilter.Parse(query);
        var isWanted = SubscriptionFilter.Parse(query);
        var page = await ListAsync(filter, query);
        return new SubscriptionsReport
        {
            Offset = filter.Offset,
            Limit = filter.Limit,
            Count = page.Items.Count,
            Total = page.Total,
            Subscriptions = [.. page.Items.SelectMany(SubscriptionOverview.AllOf).Where(isWanted)],
            Unanswered = page.Unanswered,
        };
    }

    /// <summary>With the parameter <c>only</c>, the other channels take no room on a page.</summary>
    private async Task<StatsPage<ChannelStats>> ListAsync(ChannelFilter filter, IQueryCollection query)
    {
        Func<ChannelStats, bool>? isWanted = query["only"].ToString() switch
        {
            "" => null,
            "stan" => static channel => StanNames.IsChannel(Encoding.UTF8.GetBytes(ChannelKey.Parse(channel.Name).Name)),
            "subscribed" => static channel => channel.Subscriptions.Count > 0,
            var other => throw new MonitoringQueryException($"There are no channels \"{other}\". Allowed are: stan, subscribed"),
        };
        var account = query["account"].ToString();
        if (isWanted is null && account.Length == 0)
        {
            return await administration.ListAsync(filter.Pattern, filter.Offset, filter.Limit);
        }

        var all = await administration.ListAsync(account.Length == 0 ? filter.Pattern : ChannelPattern.All, 0, int.MaxValue);
        var found = all.Items.Where(channel => isWanted?.Invoke(channel) != false
            && (account.Length == 0 || ChannelKey.Matches($"{account}/{filter.Pattern}", channel.Name))).ToList();
        return new StatsPage<ChannelStats>(found.Count, [.. found.Skip(filter.Offset).Take(filter.Limit)]) { Unanswered = all.Unanswered };
    }

    private Task<AdminResult> Create(CreateChannelRequest request) =>
        request.Channel is not { } channel ? AdministrationResponder.Missing("channel")
        : !StanNames.IsChannel(Encoding.UTF8.GetBytes(channel)) ? Refuse(
            AdminOutcome.Incomplete,
            $"\"{channel}\" is no name for a channel.",
            ["tokens separated by dots, none of them empty, without the characters / * >"])
        : partition is not null && !partition.Owns(channel) ? Refuse(
            AdminOutcome.Refused,
            $"Channel {channel} is none of those that this server has by its partitioning.",
            partition.Channels)
        : administration.CreateAsync(channel, request.DryRun);

    private Task<AdminResult> Publish(PublishMessageRequest request) =>
        request.Channel is not { } channel ? AdministrationResponder.Missing("channel")
        : request is { Text: null, Base64: null } ? AdministrationResponder.Missing("text")
        : request is { Text: not null, Base64: not null } ? Refuse(AdminOutcome.Incomplete, "A message has one content.", ["text", "base64"])
        : administration.PublishAsync(channel, request.Base64 ?? Encoding.UTF8.GetBytes(request.Text!), request.DryRun);

    private Task<AdminResult> Purge(PurgeChannelRequest request) =>
        request.Channel is not { } channel ? AdministrationResponder.Missing("channel")
        : request is { Before: not null, Keep: not null } ? Refuse(
            AdminOutcome.Incomplete, "Two bounds do not go together.", ["before", "keep", "neither, and all messages go"])
        : administration.PurgeAsync(channel, request.Before, request.Keep, request.DryRun);

    private Task<AdminResult> DeleteMessage(DeleteMessageRequest request) =>
        request.Channel is not { } channel ? AdministrationResponder.Missing("channel")
        : request.Sequence is not { } sequence ? AdministrationResponder.Missing("sequence")
        : administration.DeleteMessageAsync(channel, sequence, request.DryRun);

    private Task<AdminResult> DeleteDurable(DeleteDurableRequest request) =>
        request.Channel is not { } channel ? AdministrationResponder.Missing("channel")
        : request.DurableName is not { } durable ? AdministrationResponder.Missing("durable_name")
        : request is { ClientId: not null, QueueGroup: not null } ? RefuseTwoOwners()
        : administration.DeleteDurableAsync(channel, new DurableKey(durable, request.ClientId, request.QueueGroup), request.Force, request.DryRun);

    private Task<AdminResult> MoveDurable(MoveDurableRequest request) =>
        request.Channel is not { } channel ? AdministrationResponder.Missing("channel")
        : request.DurableName is not { } durable ? AdministrationResponder.Missing("durable_name")
        : request is { ClientId: not null, QueueGroup: not null } ? RefuseTwoOwners()
        : request.To is null ? AdministrationResponder.Missing("to")
        : request.ReadPosition() is not { } position ? Refuse(
            AdminOutcome.Incomplete, $"\"{request.To}\" is no place in a channel.", ["first", "newest", "a sequence", "a time such as 2026-01-31T14:00Z"])
        : administration.MoveDurableAsync(channel, new DurableKey(durable, request.ClientId, request.QueueGroup), position, request.DryRun);

    private static Task<AdminResult> RefuseTwoOwners() =>
        Refuse(AdminOutcome.Incomplete, "A durable belongs to one client or to a queue group.", ["client_id", "queue_group"]);

    private static Task<AdminResult> Refuse(AdminOutcome outcome, string message, IReadOnlyList<string> allowed) =>
        Task.FromResult(new AdminResult { Outcome = outcome, Message = message, Allowed = allowed });
}

/// <summary>Selects the channels that a page shows.</summary>
internal sealed record ChannelFilter(string Pattern, int Offset, int Limit)
{
    /// <exception cref="MonitoringQueryException">The query is invalid.</exception>
    public static ChannelFilter Parse(IQueryCollection query)
    {
        string? pattern = query["channel"];
        if (!string.IsNullOrEmpty(pattern) && !ChannelPattern.IsValid(pattern))
        {
            throw new MonitoringQueryException(
                $"\"{pattern}\" is neither a channel nor a pattern. Allowed are: tokens separated by dots; * in the place of one token; > in the place of "
                    + "the last ones");
        }

        var (offset, limit) = query.GetPage();
        return new ChannelFilter(string.IsNullOrEmpty(pattern) ? ChannelPattern.All : pattern, offset, limit);
    }
}
