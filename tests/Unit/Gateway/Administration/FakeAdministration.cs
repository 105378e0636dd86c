using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Records.Retries;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>A cluster with the state that a test sets, which notes the requested changes.</summary>
internal sealed class FakeAdministration : IClusterAdministration
{
    public ClusterSummary Cluster { get; init; } = new() { NodeId = "a", Formed = true };

    public AdminResult Result { get; init; } = new() { Outcome = AdminOutcome.Done, Message = "It is done." };

    public List<string> Asked { get; } = [];

    public bool HasPeers { get; init; }

    /// <summary>The time that the last request had left; null if it had no deadline.</summary>
    public TimeSpan? TimeLeft { get; private set; }

    public Task<ClusterSummary> DescribeAsync(bool withDisks)
    {
        TimeLeft = RequestDeadline.Left;
        return Task.FromResult(Cluster);
    }

    public Task<AdminResult> TransferAsync(string group, string? to, bool dryRun) => Note($"transfer {group} {to}", dryRun);

    public Task<AdminResult> DrainAsync(string node, bool dryRun) => Note($"drain {node}", dryRun);

    public Task<AdminResult> AddAsync(string node, bool dryRun) => Note($"add {node}", dryRun);

    public Task<AdminResult> RemoveAsync(string node, bool dryRun) => Note($"remove {node}", dryRun);

    public Task<AdminResult> BalanceAsync(bool dryRun) => Note("balance", dryRun);

    private Task<AdminResult> Note(string action, bool dryRun)
    {
        TimeLeft = RequestDeadline.Left;
        Asked.Add(dryRun ? action + " (dry run)" : action);
        return Task.FromResult(Result);
    }
}
