using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata.Log;
using Bayou.Storage.Subjects;
using Google.Protobuf;

namespace Bayou.Grains.Backups;

/// <summary>A generation of a <see cref="BackupRepository"/>, a <see cref="BackupFile"/>, or a selection of its streams.</summary>
public sealed class SavedGeneration
{
    private readonly PieceReader _read;
    private readonly List<BackupRemark> _found = [];

    internal SavedGeneration(PieceReader read, string name, Generation content) => (_read, Name, Content) = (read, name, content);

    /// <exception cref="IOException">The piece is missing or damaged.</exception>
    internal delegate Task<byte[]> PieceReader(SavedChannel channel, Piece piece);

    public string Name { get; }

    /// <inheritdoc cref="BackupReader.ClusterId"/>
    public string ClusterId => BackupReader.ClusterIdOf(Content.Head);

    public DateTimeOffset TakenAt => DateTimeOffset.FromUnixTimeMilliseconds(Content.Head.TakenAt);

    /// <summary>Its streams and channels, as their users know them.</summary>
    public IReadOnlyList<string> Streams => [.. Content.Channels.Select(static channel => new ChannelName(channel.Name).Shown)];

    /// <summary>Bytes of all its pieces, also of those that it shares.</summary>
    public long Bytes => Content.Channels.SelectMany(BackupRepository.PiecesOf).Sum(static piece => piece.Bytes);

    /// <summary>Sentences about what it lacks. <see cref="VerifyAsync"/> adds those that only its messages show.</summary>
    public IReadOnlyList<BackupRemark> Remarks => [.. BackupRemarks.Of(Content), .. _found];

    internal Generation Content { get; }

    /// <summary>The streams of the backup that a selection leaves out.</summary>
    internal IEnumerable<SavedChannel> Unselected { get; private init; } = [];

    /// <summary>Narrows it down to an account, to a stream or channel, or to both.</summary>
    /// <exception cref="IOException">It has no such thing.</exception>
    public SavedGeneration Select(string? account, string? stream)
    {
        var key = stream is null || account is null || !ChannelKey.IsName(stream) ? stream : new ChannelKey(account, stream).ToString();
        var selected = Where(channel => (account is null || ChannelKey.Parse(channel.Name).Account == account)
            && (key is null || key == channel.Stream || key == channel.Name));
        return selected.Content.Channels.Count > 0 || (account, stream) is (null, null)
            ? selected
            : throw new IOException(
                key is null ? $"Backup {Name} has nothing of account {account}." : $"Backup {Name} has no stream {key}.{ChannelKey.Suggest(key, Streams)}");
    }

    /// <summary>Reads everything as a restore does, and returns a sentence about each piece or stream that is damaged.</summary>
    /// <param name="results">What was found for pieces of other generations, which are not read again.</param>
    /// <param name="check">Gets all that is sound. If it refuses the head, nothing is read.</param>
    public async Task<IReadOnlyList<string>> VerifyAsync(Dictionary<string, CheckedPiece> results, RestoreCheck? check = null)
    {
        var faults = new List<string>();
        _found.Clear();
        check?.Begin(Content.Head);
        if (check is { Refusals.Count: > 0 })
        {
            return faults;
        }

        foreach (var channel in Content.Channels)
        {
            check?.BeginChannel(channel.Creation.IsEmpty ? new CreateChannel { Name = channel.Name } : CreateChannel.Parser.ParseFrom(channel.Creation));
            var (order, before) = (new BatchOrder(channel.Name), faults.Count);
            foreach (var piece in channel.Pieces)
            {
                var key = $"{BackupRepository.PathOf(piece)} {check?.Conditions}";
                var result = results[key] = results.GetValueOrDefault(key) ?? await CheckAsync(channel, piece, check);
                check?.Add(result.Findings);
                faults.AddRange(result.Fault is null ? [] : [result.Fault]);
                order.Note(result.Runs, result.Digest, result.Empty);
            }

            try
            {
                var saved = await ReadStateAsync(channel);
                if (faults.Count > before)
                {
                    continue;
                }

                var state = order.Compare(saved.Span);
                check?.EndChannel(state);
                if (order.CountEmpty(state) is > 0 and var lacking)
                {
                    _found.Add(BackupRemarks.Lacking(channel.Name, lacking));
                }
            }
            catch (IOException exception) when (exception is not BackupNotReadException)
            {
                faults.Add(exception.Message);
            }
        }

        return faults;
    }

    /// <summary>Writes it as one backup, for <see cref="BackupReader"/> or, with each state before its messages, for a running cluster.</summary>
    public async Task WriteAsync(Stream target, bool isStateFirst, CancellationToken cancellation)
    {
        await BackupPartHeader.WriteAsync(target, BackupPart.Head, Content.Head.ToByteArray(), cancellation);
        foreach (var channel in Content.Channels)
        {
            var state = await ReadStateAsync(channel);
            var (last, order) = (ChannelState.Parser.ParseFrom(state.Span).LastSequence, new BatchOrder(channel.Name));
            await BackupPartHeader.WriteStartAsync(target, channel, cancellation);
            if (isStateFirst)
            {
                await BackupPartHeader.WriteAsync(target, BackupPart.State, state, cancellation);
            }

            foreach (var piece in channel.Pieces)
            {
                await BackupPartHeader.WriteAsync(target, BackupPart.Messages, order.Take(await _read(channel, piece), last), cancellation);
            }

            order.Compare(state.Span);
            if (!isStateFirst)
            {
                await BackupPartHeader.WriteAsync(target, BackupPart.State, state, cancellation);
            }
        }

        await BackupPartHeader.WriteAsync(target, BackupPart.End, new Generation { Remarks = { Content.Remarks } }.ToByteArray(), cancellation);
    }

    internal SavedGeneration Only(SavedChannel channel) => new(_read, Name, new Generation { Head = Content.Head, Channels = { channel } });

    internal SavedGeneration Where(Func<SavedChannel, bool> isWanted) =>
        new(_read, Name, new Generation { Head = Content.Head, Channels = { Content.Channels.Where(isWanted) }, Remarks = { Content.Remarks } })
        {
            Unselected = Unselected.Concat(Content.Channels.Where(channel => !isWanted(channel))),
        };

    private async Task<ReadOnlyMemory<byte>> ReadStateAsync(SavedChannel channel) =>
        channel.StatePiece is { } large ? await _read(channel, large) : channel.State.Memory;

    private async Task<CheckedPiece> CheckAsync(SavedChannel channel, Piece piece, RestoreCheck? check)
    {
        try
        {
            var order = new BatchOrder(channel.Name);
            var batches = order.Take(await _read(channel, piece));
            return new CheckedPiece(order.Runs, order.Empty, order.Digest, Fault: null) { Findings = check?.Inspect(batches) ?? default };
        }
        catch (IOException exception) when (exception is not BackupNotReadException)
        {
            return new CheckedPiece([], Empty: null, Digest: 0, exception.Message);
        }
    }
}

/// <summary>The result of reading a piece of messages.</summary>
/// <param name="Runs">Its sequences.</param>
/// <param name="Empty">Those of them that have no message.</param>
/// <param name="Digest">Its share of the channel's digest.</param>
/// <param name="Fault">Why it cannot be used; null if it is sound.</param>
public sealed record CheckedPiece(IReadOnlyList<SequenceRange> Runs, SequenceSet? Empty, ulong Digest, string? Fault)
{
    public MessageFindings Findings { get; init; }
}
