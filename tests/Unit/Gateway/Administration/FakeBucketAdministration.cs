using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>A bucket "config" with the keys that a test sets, which notes the requests.</summary>
internal sealed class FakeBucketAdministration : IBucketAdministration
{
    public EntryPage<KeyEntry> Keys { get; init; } = new("*KV_config", Next: null, []);

    public List<string> Asked { get; } = [];

    public Task<StatsPage<BucketSummary>> ListAsync(int offset, int limit) =>
        Task.FromResult(new StatsPage<BucketSummary>(7, [new() { Name = "config", Entries = 2, Bytes = 90, History = 5, MaxAge = 60, Replicas = 1 }]));

    public Task<EntryPage<KeyEntry>?> ReadAsync(string bucket, KeySelection selection) =>
        Find(bucket, $"{selection.Pattern} after {selection.After ?? "nothing"}, {selection.Limit}");

    public Task<EntryPage<KeyEntry>?> ReadRevisionsAsync(string bucket, string key, int maxPayloadBytes) => Find(bucket, $"revisions of {key}");

    public Task<AdminResult> PutAsync(string bucket, string key, ReadOnlyMemory<byte> value, ulong revision, bool dryRun) =>
        Note($"put {Convert.ToHexStringLower(value.Span)} as {key} of {bucket} over {revision}", dryRun);

    public Task<AdminResult> DeleteAsync(string bucket, string key, ulong revision, bool dryRun) => Note($"delete {key} of {bucket} at {revision}", dryRun);

    private Task<EntryPage<KeyEntry>?> Find(string bucket, string question)
    {
        Asked.Add(question);
        return Task.FromResult(bucket == "config" ? Keys : null);
    }

    private Task<AdminResult> Note(string action, bool dryRun)
    {
        Asked.Add(dryRun ? action + " (dry run)" : action);
        return Task.FromResult(new AdminResult { Outcome = AdminOutcome.Done, Message = "It is done." });
    }
}
