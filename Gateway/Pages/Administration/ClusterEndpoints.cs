using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages and actions for the cluster and its groups.</summary>
internal sealed class ClusterEndpoints(
    IClusterAdministration administration, IChannelAdministration channels, IMessageAdministration messages, IClientAdministration clients,
    CurrentSettings settings, TimeProvider time, IStreamAdministration? jetStream = null)
{
    public Task<AdminResult> TransferAsync(ActionRequest request) =>
        administration.TransferAsync(request.Group?.ToString() ?? throw AdminRefusedException.Lacks("group"), request.To, request.DryRun);

    public Task<AdminResult> DrainAsync(ActionRequest request) => administration.DrainAsync(NodeOf(request), request.DryRun);

    public Task<AdminResult> AddAsync(ActionRequest request) => administration.AddAsync(NodeOf(request), request.DryRun);

    public Task<AdminResult> RemoveAsync(ActionRequest request) => administration.RemoveAsync(NodeOf(request), request.DryRun);

    public Task<AdminResult> BalanceAsync(ActionRequest request) => administration.BalanceAsync(request.DryRun);

    public async Task<ClusterReport> ReadClusterAsync(ClusterQuery query)
    {
        // All ask at once, so a server that is silent is waited for once.
        var (counting, asking) = (channels.TryCountAsync(time), TryAsync(clients.ListGatewayTroublesAsync));
        var cluster = await administration.DescribeAsync(withDisks: query.Disk);
        var census = await counting ?? new Census([], [cluster.NodeId]);
        var (oldest, gateways) = (await ReadOldestAsync(census), await asking ?? []);
        return new ClusterReport
        {
            NodeId = cluster.NodeId,
            Formed = cluster.Formed,
            Level = cluster.Level,
            Servers = cluster.Silos,
            Silos = cluster.Silos,
            Groups = GroupCounts.Of(cluster.Groups),
            ZoneRisks = ZoneRisk.Of(cluster.Groups),
            Troubles =
            [
                .. Troubles.OfCluster(cluster, census), .. Troubles.OfServers(cluster, census, gateways), .. Troubles.OfRegions(jetStream?.ListHomes() ?? []),
                .. Troubles.OfReaders(census), .. Troubles.OfAbandonedJobs(census),
                .. Troubles.OfMissingLetterStreams(census), .. Troubles.OfLetters(census, oldest),
                .. Troubles.OfBackups(cluster, settings.Options.MaxBackupAge, time.GetUtcNow()),
            ],
            BackedUpAt = cluster.BackedUpAt,
            Unanswered = cluster.Unanswered,
        };
    }

    public async Task<GroupsReport> ReadGroupsAsync(GroupsQuery query)
    {
        var cluster = await administration.DescribeAsync(withDisks: false);
        var groups = cluster.Groups.Where(query.Matches).ToList();
        var page = groups.Skip(query.Offset).Take(query.Limit).ToList();
        return new GroupsReport
        {
            NodeId = cluster.NodeId,
            Offset = query.Offset,
            Limit = query.Limit,
            Count = page.Count,
            Total = groups.Count,
            Groups = page,
            Unanswered = cluster.Unanswered,
        };
    }

    /// <summary>The oldest message of each stream for letters that is listed, by the stream's name. One that does not answer at once is left out.</summary>
    private async Task<Dictionary<string, ShownMessage>> ReadOldestAsync(Census census)
    {
        var boxes = Troubles.FindLetterBoxes(census).Take(Troubles.MaxLetterBoxes).Where(static box => box is { IsStream: true, Count.HasQuorum: true });
        var found = await Task.WhenAll(boxes.Select(async box => (box.Name, Page: await TryReadAsync(box.Channel))));
        return found.Where(static one => one.Page is { Messages: [_, ..] })
            .ToDictionary(static one => one.Name, static one => one.Page!.Messages[0], StringComparer.Ordinal);

        Task<MessagePage?> TryReadAsync(string channel) =>
            TryAsync(() => messages.ReadAsync(channel, new MessageSelection { From = 0, Limit = 1, MaxPayloadBytes = ContentsQuery.MaxShownBytes }));
    }

    /// <summary>Null for a call that is not answered at once. The server that fails it is listed as a trouble itself.</summary>
    private async Task<T?> TryAsync<T>(Func<Task<T>> call)
        where T : class?
    {
        try
        {
            return await call().WaitAsync(CallTimes.Of(time).StepTimeout / 2, time);
        }
        catch (Exception exception) when (exception is TimeoutException || AdministrationResponder.IsOutOfReach(exception))
        {
            return null;
        }
    }

    private static string NodeOf(ActionRequest request) => request.NodeId ?? throw AdminRefusedException.Lacks("node_id");
}

public sealed record ClusterQuery
{
    /// <summary>Measure the files of each server.</summary>
    public bool Disk { get; init; }
}

public sealed record GroupsQuery : PagedQuery
{
    public GroupTrouble? State { get; init; }

    /// <summary>Only the group of this channel.</summary>
    public string? Channel { get; init; }

    internal bool Matches(GroupSummary group) => (Channel is null || group.Channel == Channel || group.Stream == Channel) && State switch
    {
        null => true,
        GroupTrouble.Damaged => group.Damaged,
        GroupTrouble.InOneZone => group.FatalZones is not null,
        GroupTrouble.Moving => group.Moving,
        GroupTrouble.NoLeader => group.Leader is null,
        GroupTrouble.NoQuorum => !group.Quorum,
        GroupTrouble.Stopped => group.Stopped,
        GroupTrouble.UnderReplicated => group.UnderReplicated,
        _ => throw new InvalidOperationException($"No filter is defined for {State}."),
    };
}

/// <summary>The states in which a group needs attention.</summary>
public enum GroupTrouble
{
    Damaged,
    InOneZone,
    Moving,
    NoLeader,
    NoQuorum,
    Stopped,
    UnderReplicated,
}

/// <summary>The content of <c>/bayou/groups</c>.</summary>
internal sealed record GroupsReport : PagedReport
{
    /// <summary>The node that answers.</summary>
    public required string NodeId { get; init; }

    public required IReadOnlyList<GroupSummary> Groups { get; init; }

    /// <summary>Nodes that did not answer in time; data that only they have is missing.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}
