using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Replication;

namespace Bayou.Grains.Administration;

/// <summary>Actions on wildcard durables, which operators name by their pattern.</summary>
public sealed partial class ChannelAdministration
{
    /// <summary>Forgets when a wildcard durable began, so that no channel waits for it any more.</summary>
    private async Task<AdminResult> DeleteWildcardDurableAsync(string pattern, DurableKey durable, bool force, bool dryRun)
    {
        await host.Metadata.PassBarrierAsync();
        var rows = (await WildcardRow.ListAsync(host.Metadata)).Where(row => row.Pattern == pattern && row.IsMeantBy(durable)).ToList();
        var change = new ChannelChange
        {
            Outcome = rows.Count switch { 0 => ChannelChangeOutcome.Gone, 1 => ChannelChangeOutcome.Done, _ => ChannelChangeOutcome.Ambiguous },
            Durables = [.. rows.Select(static row => row.Durable)],
        };
        var result = ChannelAnswers.DurableDeleted(pattern, durable, change, dryRun);
        if (rows is not [var found])
        {
            return result;
        }

        if (!force && await ListClientsAsync(found) is { Count: > 0 } clients)
        {
            return ChannelAnswers.DurableDeleted(pattern, durable, change with { Outcome = ChannelChangeOutcome.InUse, Receivers = clients });
        }

        if (!dryRun)
        {
            await found.RemoveAsync(host.Metadata);
            LogDurableDeleted(found.Durable, pattern);
        }

        return result with
        {
            Message = $"Wildcard durable {found.Durable} {(dryRun ? "would go" : "goes")} from {pattern}: channels that it has not joined keep nothing for it.",
            Warnings = ["It keeps its position on each channel that it has joined. Delete it there by the channel's name."],
        };
    }

    private Task<IReadOnlyList<string>> ListClientsAsync(WildcardRow row) =>
        host.Registry.Wildcards?.ListClientsAsync(row.Key[WildcardRow.Prefix.Length..]) ?? throw new ReplicaUnavailableException("The server is starting.");
}
