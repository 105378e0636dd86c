using System.Runtime.InteropServices;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Records;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>A channel that mirrors one on another server: its messages keep their original sequences and timestamps.</summary>
public sealed partial class ChannelReplica
{
    private const string HasOwnMessages = "It has messages of its own and is left alone.";

    private volatile MirrorStage _mirror;

    /// <summary>The channel's stage as a mirror. Any thread.</summary>
    public MirrorStage Mirror => _mirror;

    /// <summary>Whether the stream has been promoted, and its log does not say so yet. Any thread.</summary>
    private bool IsStillMirror => _stream is { IsPromoted: true } && _mirror == MirrorStage.Copying;

    private static Channels.Log.ChannelCommand EndOfMirror => new() { EndMirror = new Channels.Log.EndMirror() };

    /// <summary>Completes when a stream that has been promoted takes publishes. Any thread.</summary>
    internal async Task FinishPromotionAsync()
    {
        if (await _replica.QueryAsync(() => IsStillMirror))
        {
            await ProposeAsync(EndOfMirror);
        }
    }

    /// <summary>
    /// Makes the channel a mirror that continues at <paramref name="firstSequence"/>. If that skips sequences, the stored messages are dropped. Any thread.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has messages that clients published here.</exception>
    internal Task BeginMirrorAsync(ulong firstSequence)
    {
        if (_mirror == MirrorStage.None && LastSequence > 0)
        {
            // Refuse without a proposal: the mirror keeps asking, and that must not keep the leader awake.
            return Task.FromException(OutOfOrder(HasOwnMessages));
        }

        var proposal = new MirrorProposal(_replica, this, firstSequence, batch: null);
        _replica.Post(proposal);
        return proposal.Applied;
    }

    /// <summary>Appends batches as they are on the other server; completed when the last one is durable on a quorum and applied. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">Some batches may not have been appended.</exception>
    internal Task CopyAsync(IEnumerable<RecordBatch> batches)
    {
        List<MirrorProposal> proposals = [.. batches.Select(batch => new MirrorProposal(_replica, this, batch.BaseSequence, batch))];
        proposals.ForEach(_replica.Enqueue);
        _replica.Run();
        return Task.WhenAll(proposals.Select(static proposal => proposal.Applied));
    }

    /// <summary>As the leader: why the channel cannot become a mirror, or cannot append this batch; null if it can.</summary>
    internal ReplicaUnavailableException? RefuseMirror(ulong firstSequence, bool isBatch)
    {
        if (_machine.IsEnded)
        {
            return ReplicaUnavailableException.Ended(Name.Described);
        }

        if (isBatch && _services.Store.IsNearlyFull)
        {
            return new ReplicaUnavailableException("The disk is nearly full.") { Reason = ReplicaUnavailability.DiskNearlyFull };
        }

        if (isBatch && Quota?.TryTake(1) == false)
        {
            return new ReplicaUnavailableException("The account has stored as much as it may.") { Reason = ReplicaUnavailability.AccountFull };
        }

        var (isMirror, next) = (_tail!.IsMirror, _tail.NextSequence);
        var problem = isBatch
            ? isMirror && next == firstSequence ? null : $"Message {firstSequence} does not come next in {Name.Described}, which is at {next}."
            : isMirror || (next == 1 && _machine.Mirror == MirrorStage.None) ? null : HasOwnMessages;
        return problem is null ? null : OutOfOrder(problem);
    }

    /// <summary>As the leader: adds the entries for an accepted batch or, without a batch, for the start of the mirror.</summary>
    internal void PrepareMirror(ulong firstSequence, RecordBatch? batch, ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        if (batch is { } copied)
        {
            Prepare(MemoryMarshal.AsMemory(copied.Bytes), term, copied.Timestamp, commands);
            return;
        }

        _tail!.BeginMirror(firstSequence);
        commands.Add(new Channels.Log.ChannelCommand { BeginMirror = new Channels.Log.BeginMirror { FirstSequence = firstSequence } }.ToByteArray());
    }

    private void EndMirrorIfPromoted()
    {
        if (IsStillMirror)
        {
            _replica.Propose(EndOfMirror.ToByteArray());
        }
    }

    private static ReplicaUnavailableException OutOfOrder(string problem) => new(problem) { Reason = ReplicaUnavailability.OutOfOrder };

    private void Prepare(Memory<byte> bytes, ulong term, long time, List<ReadOnlyMemory<byte>> commands, bool isOwn = false)
    {
        var stamped = _tail!.Stamp(bytes, term, time, isOwn);
        var isDefault = _services.Options.CompressesStreams && _services.Level.InForce >= FormatLevels.Compression;

        // A database reads the batches in its rows, and compresses large values by itself.
        var isWanted = _log.Files is not null && BatchCompressor.IsWanted(_stream, stamped.Length, isDefault);
        commands.Add(isWanted ? _tail.Compressor.Compress(stamped) : stamped);
        if (_tail.TakeRemoved() is { } removed)
        {
            commands.Add(new Channels.Log.ChannelCommand { Remove = removed }.ToByteArray());
        }

        if (TakeExcess() is { } trim)
        {
            commands.Add(trim);
        }
    }

    private void OnMirrorChanged()
    {
        // After a restart the segments may already be past this sequence.
        _log.SkipTo(_machine.FirstSequence);
        if (_machine.Mirror == MirrorStage.Finished)
        {
            _tail?.EndMirror();
        }
    }
}
