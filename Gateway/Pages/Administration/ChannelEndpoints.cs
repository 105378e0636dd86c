using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Stan;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages and actions for channels, their subscriptions and durables.</summary>
internal sealed class ChannelEndpoints(IChannelAdministration administration, AccountTable accounts, Partition? partition = null)
{
    /// <summary>Gives the pattern of a query, or the pattern of all channels if it has none.</summary>
    public static string CheckPattern(string? pattern) => pattern is null || ChannelPattern.IsValid(pattern)
        ? pattern ?? ChannelPattern.All
        : throw AdminRefusedException.Invalid(
            $"\"{pattern}\" is neither a channel nor a pattern. Allowed are: tokens separated by dots; * in the place of one token; > in the place of "
                + "the last ones");

    public async Task<ChannelsReport> ReadChannelsAsync(ChannelsQuery query)
    {
        var page = await ListAsync(query);
        return new ChannelsReport
        {
            Offset = query.Offset,
            Limit = query.Limit,
            Count = page.Items.Count,
            Total = page.Total,
            Channels = [.. page.Items.Select(ChannelOverview.Of)],
            Unanswered = page.Unanswered,
        };
    }

    public async Task<SubscriptionsReport> ReadSubscriptionsAsync(SubscriptionsQuery query)
    {
        var page = await ListAsync(query);
        return new SubscriptionsReport
        {
            Offset = query.Offset,
            Limit = query.Limit,
            Count = page.Items.Count,
            Total = page.Total,
            Subscriptions = [.. page.Items.SelectMany(SubscriptionOverview.AllOf).Where(query.Matches)],
            Unanswered = page.Unanswered,
        };
    }

    public async Task<AdminResult> CreateAsync(CreateChannelRequest request)
    {
        var key = ChannelKey.Parse(request.Channel);
        if (!StanNames.IsChannel(Encoding.UTF8.GetBytes(key.Name)))
        {
            throw AdminRefusedException.Invalid(
                $"\"{request.Channel}\" is no name for a channel.", "tokens separated by dots, none of them empty, without the characters / * >");
        }

        await CheckAccountAsync(key.Account);
        if (partition is not null && !partition.Owns(key.Name))
        {
            throw new AdminRefusedException(
                AdminOutcome.Refused, $"Channel {key} is none of those that this server has by its partitioning.", partition.Channels);
        }

        return await administration.CreateAsync(key.ToString(), request.DryRun);
    }

    public Task<AdminResult> PublishAsync(PublishMessageRequest request)
    {
        var payload = request switch
        {
            { Text: not null, Base64: not null } => throw AdminRefusedException.Invalid("A message has one content.", "text", "base64"),
            { Text: { } text } => Encoding.UTF8.GetBytes(text),
            _ => request.Base64 ?? throw AdminRefusedException.Lacks("text"),
        };
        return administration.PublishAsync(request.Channel, payload, request.DryRun);
    }

    public Task<AdminResult> PurgeAsync(PurgeChannelRequest request) => request is { Before: not null, Keep: not null }
        ? throw AdminRefusedException.Invalid("Two bounds do not go together.", "before", "keep", "neither, and all messages go")
        : administration.PurgeAsync(request.Channel, request.Before, request.Keep, request.DryRun);

    public Task<AdminResult> DeleteAsync(DeleteChannelRequest request) => administration.DeleteAsync(request.Channel, request.Force, request.DryRun);

    public Task<AdminResult> DeleteMessageAsync(DeleteMessageRequest request) =>
        administration.DeleteMessageAsync(request.Channel, request.Sequence, request.DryRun);

    public Task<AdminResult> DeleteDurableAsync(DeleteDurableRequest request) =>
        administration.DeleteDurableAsync(request.Channel, KeyOf(request.DurableName, request.ClientId, request.QueueGroup), request.Force, request.DryRun);

    public Task<AdminResult> MoveDurableAsync(MoveDurableRequest request)
    {
        var durable = KeyOf(request.DurableName, request.ClientId, request.QueueGroup);
        var position = request.ReadPosition() ?? throw AdminRefusedException.Invalid(
            $"\"{request.To}\" is no place in a channel.", "first", "newest", "a sequence", "a time such as 2026-01-31T14:00Z");
        return administration.MoveDurableAsync(request.Channel, durable, position, request.DryRun);
    }

    private static DurableKey KeyOf(string name, string? client, string? group) => client is not null && group is not null
        ? throw AdminRefusedException.Invalid("A durable belongs to one client or to a queue group.", "client_id", "queue_group")
        : new DurableKey(name, client, group);

    /// <summary>Refuses an account in which no client could use a channel.</summary>
    private async Task CheckAccountAsync(string name)
    {
        if (name == ChannelKey.Global)
        {
            return;
        }

        if (name == accounts.System.Name)
        {
            throw new AdminRefusedException(AdminOutcome.Refused, $"{name} is the system account, which has no channels.");
        }

        await accounts.LoadAsync(name);
        if (accounts.Find(name)?.Options is null)
        {
            throw AdminRefusedException.NotFound($"There is no account \"{name}\".");
        }
    }

    /// <summary>Channels that the query leaves out take no room on a page.</summary>
    private async Task<StatsPage<ChannelStats>> ListAsync(ChannelsQuery query)
    {
        var pattern = CheckPattern(query.Channel);
        if (query is { Only: null, Account: null })
        {
            return await administration.ListAsync(pattern, query.Offset, query.Limit);
        }

        var all = await administration.ListAsync(query.Account is null ? pattern : ChannelPattern.All, 0, int.MaxValue);
        var found = all.Items.Where(channel => IsChosen(channel, query.Only)
            && (query.Account is null || ChannelKey.Matches($"{query.Account}/{pattern}", channel.Name))).ToList();
        return new StatsPage<ChannelStats>(found.Count, [.. found.Skip(query.Offset).Take(query.Limit)]) { Unanswered = all.Unanswered };
    }

    private static bool IsChosen(ChannelStats channel, ChannelChoice? only) => only switch
    {
        ChannelChoice.Stan => StanNames.IsChannel(Encoding.UTF8.GetBytes(ChannelKey.Parse(channel.Name).Name)),
        ChannelChoice.Subscribed => channel.Subscriptions.Count > 0,
        _ => true,
    };
}

public record ChannelsQuery : PagedQuery, IAccountQuery, IAccountRequest
{
    /// <summary>A channel, or a pattern with * and &gt;.</summary>
    public string? Channel { get; init; }

    public string? Account { get; init; }

    /// <summary>Leaves out streams, or channels without subscriptions.</summary>
    [UnknownChoice("There are no channels")]
    public ChannelChoice? Only { get; init; }

    // Beside an account, the pattern is one within that account.
    IAccountRequest IAccountRequest.ConfineTo(UserAccount account) => this with { Account = account.Name, Channel = account.Unqualify(Channel) };
}

public sealed record SubscriptionsQuery : ChannelsQuery
{
    /// <summary>Only those of this state.</summary>
    public SubscriptionHealth? State { get; init; }

    /// <summary>Only those that this client receives from, or did last.</summary>
    public string? Client { get; init; }

    /// <summary>Only durables.</summary>
    public bool Durable { get; init; }

    internal bool Matches(SubscriptionOverview subscription) => (State is null || subscription.State == State)
        && (Client is null || subscription.Members.Any(member => member.ClientId == Client))
        && (!Durable || subscription.DurableName is not null);
}

public enum ChannelChoice
{
    Stan,
    Subscribed,
}
