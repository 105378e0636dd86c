using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Pages and actions for the cluster and its groups.</summary>
internal sealed class ClusterEndpoints(IClusterAdministration administration)
{
    /// <summary>
    /// Maps <c>GET /bayou/cluster</c> and <c>GET /bayou/groups</c>, and <c>POST /bayou/cluster/transfer</c>, <c>drain</c>, <c>add</c>,
    /// <c>remove</c> and <c>balance</c>.
    /// </summary>
    public void Map(IEndpointRouteBuilder endpoints, AdministrationResponder responder)
    {
        AdministrationResponder.MapPage(endpoints, "/bayou/cluster", ReadClusterAsync);
        AdministrationResponder.MapPage(endpoints, "/bayou/groups", ReadGroupsAsync);
        responder.MapAction<ActionRequest>(endpoints, "/bayou/cluster/transfer", request => request is { Group: { } group }
            ? administration.TransferAsync(group.ToString(), request.To, request.DryRun)
            : AdministrationResponder.Missing("group"));
        MapNodeAction("drain", administration.DrainAsync);
        MapNodeAction("add", administration.AddAsync);
        MapNodeAction("remove", administration.RemoveAsync);
        responder.MapAction<ActionRequest>(endpoints, "/bayou/cluster/balance", request => administration.BalanceAsync(request.DryRun));

        void MapNodeAction(string name, Func<string, bool, Task<AdminResult>> act) =>
            responder.MapAction<ActionRequest>(endpoints, $"/bayou/cluster/{name}", request =>
                request.NodeId is { } node ? act(node, request.DryRun) : AdministrationResponder.Missing("node_id"));
    }

    private async Task<ClusterReport> ReadClusterAsync(IQueryCollection query)
    {
        var cluster = await administration.DescribeAsync(withDisks: query.GetBool("disk"));
        return new ClusterReport
        {
            NodeId = cluster.NodeId,
            Formed = cluster.Formed,
            Level = cluster.Level,
            Servers = cluster.Silos,
            Silos = cluster.Silos,
            Groups = GroupCounts.Of(cluster.Groups),
            ZoneRisks = ZoneRisk.Of(cluster.Groups),
            Unanswered = cluster.Unanswered,
        };
    }

    private async Task<GroupsReport> ReadGroupsAsync(IQueryCollection query)
    {
        var filter = GroupFilter.Parse(query);
        var cluster = await administration.DescribeAsync(withDisks: false);
        var groups = cluster.Groups.Where(filter.Matches).ToList();
        var page = groups.Skip(filter.Offset).Take(filter.Limit).ToList();
        return new GroupsReport
        {
            NodeId = cluster.NodeId,
            Offset = filter.Offset,
            Limit = filter.Limit,
            Count = page.Count,
            Total = groups.Count,
            Groups = page,
            Unanswered = cluster.Unanswered,
        };
    }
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
