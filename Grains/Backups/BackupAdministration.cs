using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Bayou.Records;
using Bayou.Records.Encryption;
using Google.Protobuf;

namespace Bayou.Grains.Backups;

/// <summary>
/// Asks each channel's leader for its state and for its messages as stored, encrypted or not. Trimming continues meanwhile: if a trim overtakes the reading,
/// the trimmed messages are left out, and the state is captured again.
/// </summary>
public sealed class BackupAdministration(
    ReplicaHost host, IGrainFactory grains, StreamingOptions options, TimeProvider time, PayloadCipher? cipher = null) : IBackupAdministration
{
    public async Task WriteAsync(string pattern, Stream target, CancellationToken cancellation)
    {
        await host.Metadata.PassBarrierAsync();
        var (level, channels) = await host.Metadata.QueryAsync(machine => (machine.Level, machine.Channels
            .Select(static channel => new BackedUpChannel(channel.Key, channel.Value))
            .Where(channel => Wildcards.Covers(pattern, channel.Name) || Wildcards.Covers(pattern, channel.StreamName))
            .ToList()));
        var head = MakeHead(level);
        head.WildcardDurables.Add(await host.Metadata.QueryAsync(WildcardDurables.KeysIn));
        await WriteAsync(target, BackupPart.Head, head.ToByteArray(), cancellation);
        await target.FlushAsync(cancellation);
        foreach (var channel in CopiesFirst(channels))
        {
            await WriteChannelAsync(target, channel, cancellation);
        }

        await WriteAsync(target, BackupPart.End, ReadOnlyMemory<byte>.Empty, cancellation);
    }

    /// <summary>
    /// Orders copying streams before their origins. After a restore an origin reuses the sequences after its last message, and a copy that was further ahead
    /// would miss the new messages under those sequences.
    /// </summary>
    internal static IEnumerable<BackedUpChannel> CopiesFirst(List<BackedUpChannel> channels)
    {
        while (channels.Count > 0)
        {
            var origins = channels.SelectMany(static channel => channel.Origins).ToHashSet(StringComparer.Ordinal);
            var rest = channels.FindAll(channel => origins.Contains(channel.StreamName));

            // Streams that copy each other in a cycle cannot be ordered.
            var isCircle = rest.Count == channels.Count;
            foreach (var channel in isCircle ? rest : channels.Where(channel => !origins.Contains(channel.StreamName)))
            {
                yield return channel;
            }

            channels = isCircle ? [] : rest;
        }
    }

    private BackupHead MakeHead(int level)
    {
        var head = new BackupHead
        {
            ClusterId = options.ClusterId,
            TakenAt = time.GetUtcNow().ToUnixTimeMilliseconds(),
            KeyFingerprint = ByteString.CopyFrom(cipher is null ? [] : cipher.Fingerprint.Span),
        };
        if (level > 1)
        {
            (head.Id, head.Level, head.ClusterId) = (head.ClusterId, (uint)level, $"{head.ClusterId}, which needs a newer version of Bayou");
        }

        return head;
    }

    private async Task WriteChannelAsync(Stream target, BackedUpChannel channel, CancellationToken cancellation)
    {
        var (name, group) = (channel.Name, channel.Placement.Group.Value);
        if (await CallAsync(name, grain => grain.CaptureAsync(group)) is not { } captured)
        {
            // The channel was deleted before its turn came.
            return;
        }

        await (channel.Creation is { } creation
            ? WriteAsync(target, BackupPart.Stream, creation.ToByteArray(), cancellation)
            : WriteAsync(target, BackupPart.Channel, Encoding.UTF8.GetBytes(name), cancellation));

        // Gaps are sequences for which no message was found. The state must agree; if not, messages were removed after it was captured.
        var (next, gaps) = (0UL, new List<SequenceRange>());
        while (true)
        {
            var state = ChannelStateMachine.Restore(captured.Bytes.Span);

            // A stream begins with the trimmed messages that it keeps for their ids.
            next = next == 0 && channel.Placement.Stream is { DuplicateWindow.Ticks: > 0 } ? 1 : Math.Max(next, state.FirstSequence);
            while (next <= state.LastSequence)
            {
                var messages = await CallAsync(name, grain => grain.ReadMessagesAsync(group, next, state.LastSequence, withIds: true));
                if (messages is not { Bytes.IsEmpty: false })
                {
                    gaps.Add(new SequenceRange(next, state.LastSequence));
                    next = state.LastSequence + 1;
                    break;
                }

                await WriteAsync(target, BackupPart.Messages, messages.Bytes, cancellation);
                foreach (var batch in StoredBatches.In(messages.Bytes))
                {
                    if (batch.BaseSequence > next)
                    {
                        gaps.Add(new SequenceRange(next, batch.BaseSequence - 1));
                    }

                    next = batch.LastSequence + 1;
                }
            }

            if (gaps.TrueForAll(gap => state.CountMessages(gap.First, gap.Last) == 0))
            {
                await WriteAsync(target, BackupPart.State, captured.Bytes, cancellation);
                return;
            }

            if (await CallAsync(name, grain => grain.CaptureAsync(group)) is not { } later)
            {
                // The channel was deleted while it was read, so it is empty in the backup.
                state.Apply(new ChannelCommand { Trim = new Trim { FirstSequence = state.LastSequence + 1, Bytes = state.Bytes } });
                await WriteAsync(target, BackupPart.State, state.Save(), cancellation);
                return;
            }

            captured = later;
        }
    }

    private Task<BatchBytes?> CallAsync(string channel, Func<IChannelGrain, Task<BatchBytes?>> call) =>
        LeaderCalls.RetryAsync(time, () => call(grains.GetChannel(channel)));

    private static async Task WriteAsync(Stream target, BackupPart part, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        var header = new byte[BackupPartHeader.Bytes];
        BackupPartHeader.Write(header, part, body.Span);
        await target.WriteAsync(header, cancellation);
        await target.WriteAsync(body, cancellation);
    }
}

/// <summary>A channel to include in a backup.</summary>
internal sealed record BackedUpChannel(string Name, ChannelPlacement Placement)
{
    /// <summary>The channel's name as a stream.</summary>
    public string StreamName => Placement.Stream?.Name ?? StreamChannels.Of(Name);

    /// <summary>The command that recreates the stream; null for a channel that clients of NATS Streaming made.</summary>
    public CreateChannel? Creation => Placement.Stream is not { } stream ? null
        : new CreateChannel { Name = Name, Replicas = Placement.Wanted, Stream = StreamCodec.ToRecord(stream) };

    /// <summary>The streams whose messages this one copies.</summary>
    public IEnumerable<string> Origins => Placement.Stream is not { } stream ? []
        : (stream.Mirror is { } mirror ? [mirror] : stream.Sources).Where(static origin => origin.IsLocal).Select(origin => origin.KeyBeside(stream.Name));
}
