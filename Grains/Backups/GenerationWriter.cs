using System.Buffers;
using System.Security.Cryptography;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Google.Protobuf;

namespace Bayou.Grains.Backups;

/// <summary>Writes the pieces of a new generation. What the generation before has is neither read from the cluster nor written again.</summary>
/// <param name="folder">The repository's place.</param>
/// <param name="source">The cluster.</param>
/// <param name="present">The pieces that are there, with their lengths.</param>
internal sealed class GenerationWriter(IBackupFolder folder, IBackupSource source, Dictionary<string, long> present)
{
    private const int PieceBytes = 4 << 20;

    /// <summary>A smaller piece at the end of a channel is read again with what has come since, or each backup would leave a tiny file.</summary>
    private const int SmallPieceBytes = 16 << 10;

    private const int LargestInlineState = 1024;

    private readonly ArrayBufferWriter<byte> _batches = new();

    public long WrittenBytes { get; private set; }

    public async Task<Generation> WriteAsync(string pattern, Generation? former)
    {
        var listed = Generation.Parser.ParseFrom((await source.ListAsync(pattern)).Span);
        var saved = (former?.Channels ?? []).Select(static channel => channel.Name).ToHashSet(StringComparer.Ordinal);
        if (listed.Channels.FirstOrDefault(channel => channel.IsUnfinished && saved.Contains(channel.Name) && !IsMoving(channel)) is { } unfinished)
        {
            throw new IOException(
                $"Stream {unfinished.Stream} is being restored, and a generation without it could push out its only copy. "
                + "Try again when that is over, or delete the stream if its restore has broken off.");
        }

        if (listed.Channels.All(static channel => channel.IsUnfinished) && (pattern != ChannelPattern.All || former is { Channels.Count: > 0 }))
        {
            throw new IOException("There is nothing to save, and an empty generation would push a good one out.");
        }

        // A group's number stands for one channel within its cluster only.
        var known = (former?.Head.Cluster == listed.Head.Cluster ? former.Channels : []).ToDictionary(static channel => (channel.Name, channel.Group));
        var generation = new Generation { Head = listed.Head, Pattern = pattern };
        foreach (var channel in listed.Channels.Where(static channel => !channel.IsUnfinished))
        {
            // A channel may be deleted before its turn comes.
            if (await source.CaptureAsync(channel.Name, channel.Group) is { IsEmpty: false } captured)
            {
                await WriteAsync(channel, captured, known.GetValueOrDefault((channel.Name, channel.Group)));
                generation.Channels.Add(channel);
            }
        }

        return generation;
    }

    /// <summary>Whether a stream is the hidden copy of a move. The other cluster has it whole.</summary>
    private static bool IsMoving(SavedChannel channel) =>
        !StreamCodec.ToSettings(CreateChannel.Parser.ParseFrom(channel.Creation).Stream, channel.Name, replicas: 1).Allows(StreamUse.Find);

    private async Task WriteAsync(SavedChannel channel, ReadOnlyMemory<byte> captured, SavedChannel? former)
    {
        var first = ChannelStateMachine.Restore(captured.Span);
        var kept = former is null ? [] : await FindKeptAsync(former, first);
        var state = await new ChannelBackup(source, channel, AddAsync) { Kept = (kept, KeepAsync) }.CopyAsync(captured);
        await EndPieceAsync(channel, first);
        if (state.Length > LargestInlineState)
        {
            channel.StatePiece = await PutAsync(state);
        }
        else
        {
            channel.State = ByteString.CopyFrom(state.Span);
        }

        Task AddAsync(ReadOnlyMemory<byte> batches)
        {
            _batches.Write(batches.Span);
            return _batches.WrittenCount >= PieceBytes ? EndPieceAsync(channel, first) : Task.CompletedTask;
        }

        async Task KeepAsync(Piece piece)
        {
            await EndPieceAsync(channel, first);
            channel.Pieces.Add(piece);
        }
    }

    /// <summary>The pieces that still serve. One that has lost half of its messages is read again, so that deleted messages do not stay for ever.</summary>
    private async Task<List<Piece>> FindKeptAsync(SavedChannel former, ChannelStateMachine state)
    {
        var kept = former.Pieces.Where(piece => piece.Last <= state.LastSequence && present.GetValueOrDefault(BackupRepository.PathOf(piece)) == piece.Bytes
            && state.CountMessages(piece.First, piece.Last) is > 0 and var held && 2 * held >= piece.Messages).ToList();

        // Only the newest sequences can have been used again, so one piece that is found unchanged vouches for all before it.
        while (kept is [.., var newest] && ((newest.Bytes < SmallPieceBytes && newest.Last < state.LastSequence) || !await IsUnchangedAsync(newest)))
        {
            kept.RemoveAt(kept.Count - 1);
        }

        return kept;

        async Task<bool> IsUnchangedAsync(Piece piece) => StoredBatches.In(await source.ReadAsync(former.Name, former.Group, piece.Last, piece.Last))
            .Any(batch => batch.LastSequence == piece.Last && batch.Timestamp == piece.Timestamp);
    }

    private async Task EndPieceAsync(SavedChannel channel, ChannelStateMachine state)
    {
        if (StoredBatches.In(_batches.WrittenMemory).ToList() is [var first, ..] batches)
        {
            var piece = await PutAsync(_batches.WrittenMemory);
            (piece.First, piece.Last, piece.Timestamp) = (first.BaseSequence, batches[^1].LastSequence, batches[^1].Timestamp);
            piece.Messages = state.CountMessages(piece.First, piece.Last);
            channel.Pieces.Add(piece);
            _batches.ResetWrittenCount();
        }
    }

    private async Task<Piece> PutAsync(ReadOnlyMemory<byte> bytes)
    {
        var piece = new Piece { Hash = UnsafeByteOperations.UnsafeWrap(SHA256.HashData(bytes.Span)), Bytes = (uint)bytes.Length };
        var path = BackupRepository.PathOf(piece);
        if (present.GetValueOrDefault(path) != bytes.Length)
        {
            await folder.WriteAsync(path, bytes);
            present[path] = bytes.Length;
            WrittenBytes += bytes.Length;
        }

        return piece;
    }
}
