using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>One copied channel, which notes the requested changes.</summary>
internal sealed class FakeLiveMigrationAdministration : ILiveMigrationAdministration
{
    public List<string> Asked { get; } = [];

    public Task<MirrorSummary> DescribeAsync() => Task.FromResult(new MirrorSummary
    {
        Channels = [new MirroredChannel { Name = "orders", Stage = MirrorStage.Copying, LastSeq = 3, SourceLastSeq = 5, Lag = 2 }],
    });

    public Task<AdminResult> FinishStreamAsync(string stream, bool force, bool dryRun) => FinishAsync($"stream {stream}", force, dryRun);

    public Task<AdminResult> FinishAsync(string? channel, bool force, bool dryRun)
    {
        Asked.Add($"{channel ?? "all"} {force} {dryRun}");
        return Task.FromResult(new AdminResult { Outcome = AdminOutcome.Refused, Message = "Messages are still to come.", Allowed = ["force"] });
    }
}
