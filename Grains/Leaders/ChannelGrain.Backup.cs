using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Replicas;

namespace Bayou.Grains.Leaders;

/// <summary>Reads of a channel for backups and operators. These requests run beside others, so each finds the channel for itself.</summary>
public sealed partial class ChannelGrain
{
    public Task<BatchBytes?> CaptureAsync(ulong group) => LeadAsync(async () =>
        await FindAsync(group) is { } channel ? new BatchBytes(await channel.QueryAsync(static machine => machine.Save())) : null);

    public Task<string?> PinAsync(ulong group, string backup, int round) => ReadStreamAsync((channel, hasStopped) => channel.QueryAsync(_ =>
    {
        if (channel.Group.Value != group || channel.IsEnded)
        {
            return null;
        }

        host.Pins.Pin(backup, round, channel, hasStopped);
        return (string?)host.Services.Peers.Current.OwnName;
    }));

    public Task<StreamExcerpt?> ReadPinnedAsync(string snapshot, ulong after) => ReadStreamAsync((channel, _) =>
    {
        // A move pins under its own id, and takes the ids of the messages that are gone along. The stream keeps those for its whole duplicate window.
        var isMove = channel.Stream?.Move?.Id == snapshot;
        return host.Pins.ReadExcerptAsync(snapshot, channel.Group, after, excerpt =>
            isMove && after + (ulong)excerpt.Messages.Length < excerpt.Last ? StreamExcerpts.WithGoneIds(channel, after, excerpt) : excerpt);
    });

    public Task<BatchBytes?> ReadMessagesAsync(ulong group, ulong first, ulong last, bool withIds = false) => LeadAsync(async () =>
    {
        if (await FindAsync(group) is not { } channel)
        {
            return null;
        }

        var withTrimmed = withIds && first < channel.FirstSequence && await channel.HasIdsBeforeAsync(channel.FirstSequence);
        return (BatchBytes?)new BatchBytes(await ReadAsync(() => PinnedChannel.ReadBatches(channel.OpenAt(first, withTrimmed), last, options.BackupReadBytes)));
    });

    public Task<HeldMessages?> FindMessagesAsync(ulong group, long? since) => LeadAsync(async () =>
    {
        if (await FindAsync(group) is not { } channel)
        {
            return null;
        }

        var found = since is { } time ? await ReadAsync(() => channel.TryFindByTime(time, out var sequence) ? sequence : ulong.MaxValue) : 0;
        return await channel.QueryAsync(machine =>
        {
            var gaps = new RangeSet(machine.Deleted);
            machine.Lost.Ranges.ToList().ForEach(gaps.Add);
            return new HeldMessages(
                machine.FirstSequence, machine.LastSequence, gaps.Ranges, Math.Clamp(found, machine.FirstSequence, machine.LastSequence + 1))
            {
                Newest = machine.NewestSequence,
            };
        });
    });

    private async Task<ChannelReplica?> FindAsync(ulong group)
    {
        if (host.FindChannel(Name) is { } channel)
        {
            await channel.RequireNewestAsync();
            return channel.Group.Value == group ? channel : null;
        }

        // Throws if the channel is on another silo.
        await host.LocateAsync(Name);
        return null;
    }

    private Task<T> ReadAsync<T>(Func<T> read) => host.Services.Scheduler.ReadAsync(read);
}
