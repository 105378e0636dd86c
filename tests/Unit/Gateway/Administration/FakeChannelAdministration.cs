using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Channels with the state that a test sets, which note the requested changes.</summary>
internal sealed class FakeChannelAdministration : IChannelAdministration
{
    public IReadOnlyList<ChannelStats> Channels { get; init; } = [];

    public IReadOnlyList<CountedChannel> Counted { get; init; } = [];

    public AdminResult Result { get; init; } =
        new() { Outcome = AdminOutcome.Done, Message = "It is done.", Effect = new ChannelEffect { Channel = "orders" } };

    public List<string> Asked { get; } = [];

    public Task<StatsPage<ChannelStats>> ListAsync(string pattern, int offset, int limit)
    {
        var found = Channels.Where(channel => Wildcards.Covers(pattern, channel.Name)).ToList();
        return Task.FromResult(new StatsPage<ChannelStats>(found.Count, [.. found.Skip(offset).Take(limit)]) { Unanswered = ["b"] });
    }

    public Task<Census> CountAsync() => Task.FromResult(new Census(Counted, []));

    public Task<AdminResult> CreateAsync(string channel, bool dryRun) => Note($"create {channel}", dryRun);

    public Task<AdminResult> PurgeAsync(string channel, ulong? before, ulong? keep, bool dryRun) => Note($"purge {channel} {before} {keep}", dryRun);

    public Task<AdminResult> PublishAsync(string channel, ReadOnlyMemory<byte> payload, bool dryRun) =>
        Note($"publish {Convert.ToHexStringLower(payload.Span)} to {channel}", dryRun);

    public Task<AdminResult> DeleteMessageAsync(string channel, ulong sequence, bool dryRun) => Note($"delete {sequence} of {channel}", dryRun);

    public Task<AdminResult> DeleteAsync(string channel, bool force, bool dryRun) => Note($"delete {channel} {force}", dryRun);

    public Task<AdminResult> DeleteDurableAsync(string channel, DurableKey durable, bool force, bool dryRun) =>
        Note($"delete {durable} in {channel} {force}", dryRun);

    public Task<AdminResult> MoveDurableAsync(string channel, DurableKey durable, DurablePosition position, bool dryRun) =>
        Note($"move {durable} in {channel} to {(position.IsNewest ? "newest" : position.Time?.ToString("u") ?? $"{position.Sequence}")}", dryRun);

    private Task<AdminResult> Note(string action, bool dryRun)
    {
        Asked.Add(dryRun ? action + " (dry run)" : action);
        return Task.FromResult(Result);
    }
}
