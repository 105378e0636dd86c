using System.Buffers;
using System.Security.Cryptography;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Google.Protobuf;

namespace Bayou.Grains.Backups;

/// <summary>Writes the pieces of a new generation. What the generation before has is neither read from the cluster nor written again.</summary>
/// <param name="folder">The repository's place.</param>
/// <param name="source">The cluster.</param>
/// <param name="present">The pieces that are there, with their lengths.</param>
/// <param name="warn">Takes a sentence about a further try that has failed, or about generations that stay.</param>
internal sealed class GenerationWriter(IBackupFolder folder, IBackupSource source, Dictionary<string, long> present, Action<string> warn)
{
    private const int PieceBytes = 4 << 20;

    /// <summary>A smaller piece at the end of a channel is read again with what has come since, or each backup would leave a tiny file.</summary>
    private const int SmallPieceBytes = 16 << 10;

    private const int LargestInlineState = 1024;

    /// <summary>A server that restarts loses its pins. Another try reads only what is new since the one before.</summary>
    private const int MaxTries = 3;

    private readonly ArrayBufferWriter<byte> _batches = new();
    private bool _hasLostPins;

    public long WrittenBytes { get; private set; }

    /// <summary>Whether the generation lacks a stream that exists, so that older generations may have its only copy.</summary>
    public bool LacksStreams { get; private set; }

    public async Task<Generation> WriteAsync(string pattern, Generation? former)
    {
        var generation = await PinAndWriteAsync(pattern, former);
        for (var tries = 1; _hasLostPins && tries < MaxTries; tries++)
        {
            var lackedStreams = LacksStreams;
            try
            {
                generation = await PinAndWriteAsync(pattern, generation);
            }
            catch (Exception exception) when (exception is not OperationCanceledException)
            {
                warn($"Another try for one moment has failed, so the one before is saved. {exception.Message}");
                LacksStreams = lackedStreams;
                break;
            }
        }

        return generation;
    }

    private async Task<Generation> PinAndWriteAsync(string pattern, Generation? former)
    {
        var listed = Generation.Parser.ParseFrom((await source.PinAsync(pattern)).Span);
        try
        {
            return await WriteAsync(pattern, listed, former);
        }
        finally
        {
            await source.ReleaseAsync(listed.Id);
        }
    }

    private async Task<Generation> WriteAsync(string pattern, Generation listed, Generation? former)
    {
        (_hasLostPins, LacksStreams) = (false, false);
        var saved = (former?.Channels ?? []).Select(static channel => channel.Name).ToHashSet(StringComparer.Ordinal);
        var restoring = listed.Channels.Where(BackedUpChannel.IsBeingRestored).ToList();
        if (restoring.Find(channel => saved.Contains(channel.Name)) is { } unfinished)
        {
            throw new IOException(
                $"Stream {unfinished.Stream} is being restored, and a generation without it could push out its only copy. "
                + "Try again when that is over, or delete the stream if its restore has broken off.");
        }

        if (listed.Channels.All(static channel => channel.IsUnfinished) && (pattern != ChannelPattern.All || former is { Channels.Count: > 0 }))
        {
            throw new IOException("There is nothing to save, and an empty generation would push a good one out.");
        }

        if (restoring is [var other, ..])
        {
            // It may come from any of the older generations.
            LacksStreams = true;
            warn($"Stream {other.Stream} is being restored, so no old generation is removed. If its restore has broken off, delete it.");
        }

        // A group's number stands for one channel within its cluster only.
        var known = (former?.Head.Cluster == listed.Head.Cluster ? former.Channels : []).ToDictionary(static channel => (channel.Name, channel.Group));
        var generation = new Generation { Head = listed.Head, Pattern = pattern, Remarks = { listed.Remarks } };
        if (listed is { Id: "", Remarks.Count: 0 })
        {
            generation.Remarks.Add(BackupRemarks.OlderServer(name: null));
        }

        foreach (var channel in listed.Channels.Where(static channel => !channel.IsUnfinished))
        {
            var earlier = known.GetValueOrDefault((channel.Name, channel.Group));
            var absence = channel.Absence.Length > 0 ? channel.Absence : await TryAddAsync(generation, channel, earlier);
            if (absence is not null)
            {
                CarryOver(generation, channel, earlier, former?.Head.TakenAt ?? 0, absence);
            }
        }

        // Channels that were read as they changed may have messages under a key that has come since the list.
        if ((listed.Id.Length == 0 || _hasLostPins) && Generation.Parser.ParseFrom((await source.ListAsync(pattern)).Span).Head is var head)
        {
            (head.TakenAt, generation.Head) = (listed.Head.TakenAt, head);
        }

        return generation;
    }

    /// <summary>Adds a channel, unless it has been deleted. Returns why it cannot be read; null if it can.</summary>
    private async Task<string?> TryAddAsync(Generation generation, SavedChannel channel, SavedChannel? earlier)
    {
        var copy = new ChannelBackup(source, channel);
        try
        {
            if (await copy.CaptureAsync())
            {
                generation.Channels.Add(await WriteAsync(new SavedChannel(channel) { Pin = "", MustBeOpen = false }, copy, earlier));
            }
        }
        catch (ChannelNotReadException exception)
        {
            _batches.ResetWrittenCount();
            return exception.Message;
        }

        if (copy.IsHalfRestored)
        {
            LacksStreams = true;
            generation.Remarks.Add(BackupRemarks.Closed(channel));
        }

        if (copy.IsLate)
        {
            _hasLostPins = true;
            generation.Remarks.Add(BackupRemarks.Late(channel));
        }

        return null;
    }

    /// <summary>Takes a channel that cannot be read from the generation before. It gets its present settings, which clash with no other stream's.</summary>
    private void CarryOver(Generation generation, SavedChannel channel, SavedChannel? earlier, long formerTime, string reason)
    {
        if (earlier is null || !BackupRepository.PiecesOf(earlier).All(IsPresent))
        {
            LacksStreams = true;
            generation.Remarks.Add(BackupRemarks.Missing(channel, reason));
            return;
        }

        var carried = new SavedChannel(earlier) { Creation = channel.Creation, TakenAt = earlier.TakenAt > 0 ? earlier.TakenAt : formerTime };
        generation.Channels.Add(carried);
        generation.Remarks.Add(BackupRemarks.CarriedOver(carried, reason));
    }

    private bool IsPresent(Piece piece) => present.GetValueOrDefault(BackupRepository.PathOf(piece)) == piece.Bytes;

    private async Task<SavedChannel> WriteAsync(SavedChannel channel, ChannelBackup copy, SavedChannel? former)
    {
        var first = copy.State;
        var state = await copy.CopyAsync(AddAsync, former is null ? [] : await FindKeptAsync(former, copy), KeepAsync);
        await EndPieceAsync(channel, first);
        if (state.Length > LargestInlineState)
        {
            channel.StatePiece = await PutAsync(state);
        }
        else
        {
            channel.State = ByteString.CopyFrom(state);
        }

        return channel;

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

    /// <summary>
    /// The pieces that still serve. One that has lost half of its messages is read again, so that deleted messages do not stay for ever. So is one of an
    /// earlier version, which has no digest and may have overlaps.
    /// </summary>
    private async Task<List<Piece>> FindKeptAsync(SavedChannel former, ChannelBackup copy)
    {
        var state = copy.State;
        var kept = former.Pieces.Where(piece => piece.HasDigest && piece.Last <= state.LastSequence && IsPresent(piece)
            && state.CountMessages(piece.First, piece.Last) is > 0 and var held && 2 * held >= piece.Messages).ToList();

        // Only the newest sequences can have been used again, so one piece that is found unchanged vouches for all before it.
        while (kept is [.., var newest] && ((newest.Bytes < SmallPieceBytes && newest.Last < state.LastSequence) || !await IsUnchangedAsync(newest)))
        {
            kept.RemoveAt(kept.Count - 1);
        }

        return kept;

        async Task<bool> IsUnchangedAsync(Piece piece) => StoredBatches.In(await copy.ReadAsync(piece.Last, piece.Last))
            .Any(batch => batch.LastSequence == piece.Last && batch.Timestamp == piece.Timestamp);
    }

    private async Task EndPieceAsync(SavedChannel channel, ChannelStateMachine state)
    {
        if (StoredBatches.In(_batches.WrittenMemory).ToList() is [var first, ..] batches)
        {
            var piece = await PutAsync(_batches.WrittenMemory);
            (piece.First, piece.Last, piece.Timestamp) = (first.BaseSequence, batches[^1].LastSequence, batches[^1].Timestamp);
            piece.Messages = state.CountMessages(piece.First, piece.Last);
            piece.Digest = batches.Aggregate(0UL, static (digest, batch) => digest + BatchOrder.DigestOf(batch));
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
