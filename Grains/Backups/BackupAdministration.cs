using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Encryption;
using Google.Protobuf;

namespace Bayou.Grains.Backups;

/// <summary>Pins the channels of a backup, and reads them where they are pinned. A channel without a pin is read from its leader.</summary>
public sealed class BackupAdministration(
    ReplicaHost host, IGrainFactory grains, SiloDirectory silos, StreamingOptions options, TimeProvider time, PayloadCipher? cipher = null)
    : IBackupAdministration, IBackupSource
{
    private static readonly TimeSpan SearchTime = TimeSpan.FromSeconds(20);

    /// <summary>For commands before 0.5.0, which wait 15 seconds for the answer. They are the ones that take no backup that lacks streams.</summary>
    private static readonly TimeSpan ShortSearchTime = TimeSpan.FromSeconds(7);

    private readonly PinHolders _holders = new(host, grains, silos, options, time);

    public async Task WriteAsync(string pattern, bool mayLackStreams, Stream target, CancellationToken cancellation)
    {
        var listed = await FixAsync(pattern, mayLackStreams ? SearchTime : ShortSearchTime);
        try
        {
            if (!mayLackStreams && listed.Channels.FirstOrDefault(static channel => channel.Absence.Length > 0) is { } absent)
            {
                throw new IOException(BackupRemarks.Missing(absent, absent.Absence).Text);
            }

            var unfinished = listed.Channels.Where(BackedUpChannel.IsBeingRestored).Select(BackupRemarks.Unfinished).ToList();
            if (!mayLackStreams && unfinished.Count > 0)
            {
                throw new IOException(unfinished[0].Text);
            }

            await BackupPartHeader.WriteAsync(target, BackupPart.Head, listed.Head.ToByteArray(), cancellation);
            await target.FlushAsync(cancellation);
            var end = new Generation { Remarks = { listed.Remarks, unfinished } };
            foreach (var channel in listed.Channels.Where(static channel => !channel.IsUnfinished))
            {
                end.Remarks.Add(await WriteAsync(channel, mayLackStreams, target, cancellation));
            }

            await BackupPartHeader.WriteAsync(target, BackupPart.End, end.ToByteArray(), cancellation);
        }
        finally
        {
            await ReleaseAsync(listed.Id);
        }
    }

    public async Task<AdminResult> NoteSavedAsync(DateTimeOffset takenAt)
    {
        var row = await host.Metadata.ReadRowAsync(MetadataStateMachine.BackupRow);
        await host.Metadata.PutRowAsync(MetadataStateMachine.BackupRow, row?.Version ?? 0, MetadataStateMachine.BackupValue(takenAt));
        return new AdminResult { Outcome = AdminOutcome.Done, Message = FormattableString.Invariant($"The backup of {takenAt.UtcDateTime:u} is saved.") };
    }

    public async Task<ReadOnlyMemory<byte>> ListAsync(string pattern)
    {
        var listed = await FindAsync(pattern);
        foreach (var channel in listed.Channels)
        {
            // A restore reads each channel that must be open, and would wait in turn for all whose servers are down.
            channel.MustBeOpen = channel.MustBeOpen && !host.Registry.IsAbsent(new ChannelName(channel.Name));
        }

        return listed.ToByteArray();
    }

    public async Task<ReadOnlyMemory<byte>> PinAsync(string pattern) => (await FixAsync(pattern, SearchTime)).ToByteArray();

    public async Task<ReadOnlyMemory<byte>> CaptureAsync(string channel, ulong group, string? pin = null)
    {
        if (BackupPin.Parse(pin) is not { } pinned)
        {
            return await CallAsync(channel, grain => grain.CaptureAsync(group));
        }

        await _holders.KeepAllAsync(pinned.Backup);
        return (await _holders.CaptureAsync(pinned, group))?.Bytes ?? default;
    }

    public async Task<ReadOnlyMemory<byte>> ReadAsync(string channel, ulong group, ulong first, ulong last, string? pin = null)
    {
        if (BackupPin.Parse(pin) is { } pinned)
        {
            await _holders.KeepAllAsync(pinned.Backup);
            if (await _holders.ReadAsync(pinned, group, first, last) is { } batches)
            {
                return batches.Bytes;
            }
        }

        return await CallAsync(channel, grain => grain.ReadMessagesAsync(group, first, last, withIds: true));
    }

    public Task ReleaseAsync(string backup) => backup.Length == 0 ? Task.CompletedTask : _holders.ReleaseAllAsync(backup);

    private Task<Generation> FixAsync(string pattern, TimeSpan searchTime) =>
        new BackupMoment(host, grains, _holders, time, () => FindAsync(pattern), searchTime).FixAsync();

    /// <summary>Writes the parts of one channel, and returns what is wrong with it.</summary>
    private async Task<Remark[]> WriteAsync(SavedChannel channel, bool mayLackStreams, Stream target, CancellationToken cancellation)
    {
        if (channel.Absence.Length > 0)
        {
            return [BackupRemarks.Missing(channel, channel.Absence)];
        }

        var copy = new ChannelBackup(this, channel);
        if (await copy.CaptureAsync())
        {
            await BackupPartHeader.WriteStartAsync(target, channel, cancellation);
            var state = await copy.CopyAsync(batches => BackupPartHeader.WriteAsync(target, BackupPart.Messages, batches, cancellation));
            await BackupPartHeader.WriteAsync(target, BackupPart.State, state, cancellation);
        }

        if (!mayLackStreams && copy.IsHalfRestored)
        {
            // An older command reads no remarks, and would replace its good file.
            throw new IOException(BackupRemarks.Closed(channel).Text);
        }

        return copy.IsHalfRestored ? [BackupRemarks.Closed(channel)] : copy.IsLate ? [BackupRemarks.Late(channel)] : [];
    }

    private BackupHead MakeHead(int level)
    {
        var head = new BackupHead
        {
            ClusterId = options.ClusterId,
            TakenAt = time.GetUtcNow().ToUnixTimeMilliseconds(),
            KeyFingerprint = ByteString.CopyFrom(cipher is null ? [] : cipher.Fingerprint.Span),
            FormerKeys = { (cipher?.WrapFormer() ?? []).Select(static key => ByteString.CopyFrom(key)) },
            Cluster = ByteString.CopyFrom(host.Cluster.ToByteArray()),
        };
        if (level > 1)
        {
            (head.Id, head.Level, head.ClusterId) = (head.ClusterId, (uint)level, $"{head.ClusterId}, which needs a newer version of Bayou");
        }

        return head;
    }

    private async Task<Generation> FindAsync(string pattern)
    {
        await host.Metadata.PassBarrierAsync();
        var (level, channels) = await host.Metadata.QueryAsync(machine => (machine.Level, machine.Channels
            .Select(static channel => new BackedUpChannel(channel.Key, channel.Value))
            .Where(channel => Wildcards.Covers(pattern, channel.Name) || Wildcards.Covers(pattern, channel.StreamName))
            .ToList()));
        var head = MakeHead(level);
        head.WildcardDurables.Add(await host.Metadata.QueryAsync(WildcardDurables.KeysIn));
        var records = channels.ConvertAll(static channel => channel.ToRecord());
        records.ForEach(channel => channel.MustBeOpen = channel.Creation.IsEmpty && options.Mirror is not { CopiesChannels: true });
        return new Generation { Head = head, Channels = { CopyOrder.CopiesFirst(records) } };
    }

    private async Task<ReadOnlyMemory<byte>> CallAsync(string channel, Func<IChannelGrain, Task<BatchBytes?>> call) =>
        (await LeaderCalls.RetryAsync(time, () => call(grains.GetChannel(channel))))?.Bytes ?? default;
}

/// <summary>A channel to include in a backup.</summary>
internal sealed record BackedUpChannel(string Name, ChannelPlacement Placement)
{
    /// <summary>The channel's name as a stream.</summary>
    public string StreamName => Placement.Stream?.Name ?? StreamChannels.Of(Name);

    /// <summary>The command that recreates the stream; null for a channel that clients of NATS Streaming made.</summary>
    public CreateChannel? Creation => Placement.Stream is not { } stream ? null
        : new CreateChannel { Name = Name, Replicas = Placement.Wanted, Stream = StreamCodec.ToRecord(stream with { Move = null }) };

    /// <summary>Whether a listed stream is left out for its restore. The hidden copy of a move is left out too, but the other cluster has it whole.</summary>
    public static bool IsBeingRestored(SavedChannel channel) => channel.IsUnfinished
        && StreamCodec.ToSettings(CreateChannel.Parser.ParseFrom(channel.Creation).Stream, channel.Name, replicas: 1).Allows(StreamUse.Find);

    public SavedChannel ToRecord() => new()
    {
        Name = Name,
        Stream = StreamName,
        Group = Placement.Group.Value,
        Creation = Creation?.ToByteString() ?? ByteString.Empty,
        IsUnfinished = Placement.Stream?.Allows(StreamUse.BackUp) == false,
        KeepsIds = Placement.Stream is { DuplicateWindow.Ticks: > 0 },
    };
}
