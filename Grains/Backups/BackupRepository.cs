using System.Globalization;
using System.Security.Cryptography;
using Bayou.Grains.Interfaces;
using Google.Protobuf;

namespace Bayou.Grains.Backups;

/// <summary>
/// Generations of backups that share what has not changed between them. An <see cref="IOException"/> names the file that is missing or damaged.
/// <code>
///   generations/2026-01-31T140000Z   a Generation, then its SHA-256; written last, so a backup that broke off leaves none
///   pieces/3f/3f09…                  a Piece, named by its SHA-256
/// </code>
/// </summary>
public sealed class BackupRepository(IBackupFolder folder)
{
    private const string Generations = "generations";
    private const string Pieces = "pieces";

    /// <summary>The names of the generations, oldest first.</summary>
    public async Task<string[]> ListAsync() =>
        [.. (await folder.ListAsync(Generations)).Keys.Select(static path => path[(Generations.Length + 1)..]).Where(IsName).Order(StringComparer.Ordinal)];

    /// <summary>Opens a generation; without a name, the newest.</summary>
    public async Task<SavedGeneration> OpenAsync(string? name)
    {
        name ??= await ListAsync() is [.., var newest] ? newest : throw new IOException("There is no backup in this place.");
        var path = $"{Generations}/{name}";
        var bytes = (IsName(name) ? await ReadFileAsync(path) : null)
            ?? throw Gone($"There is no generation {name}. The newest are: {string.Join(", ", (await ListAsync()).TakeLast(5))}.");
        var length = bytes.Length - SHA256.HashSizeInBytes;
        return length > 0 && SHA256.HashData(bytes.AsSpan(0, length)).AsSpan().SequenceEqual(bytes.AsSpan(length))
            ? Open(name, Generation.Parser.ParseFrom(bytes, 0, length))
            : throw new IOException($"{path} is damaged.");
    }

    /// <summary>Adds a generation, and removes all but the newest ones and the newest good one, with the pieces that only they had.</summary>
    /// <param name="source">The cluster.</param>
    /// <param name="pattern">The channels and streams to save.</param>
    /// <param name="keep">Generations that stay, the new one included.</param>
    /// <param name="warn">Takes a sentence about an older generation that cannot be read, a further try that has failed, or a lock that stays.</param>
    public async Task<AddedGeneration> AddAsync(IBackupSource source, string pattern, int keep, Action<string> warn)
    {
        var writing = await folder.LockAsync();
        try
        {
            return await AddUnderLockAsync(source, pattern, keep, warn);
        }
        finally
        {
            try
            {
                await writing.DisposeAsync();
            }
            catch (IOException exception)
            {
                // That must hide neither a saved generation nor the reason why there is none.
                warn($"The lock stays until it expires. {exception.Message}");
            }
        }
    }

    private async Task<AddedGeneration> AddUnderLockAsync(IBackupSource source, string pattern, int keep, Action<string> warn)
    {
        var names = await ListAsync();
        var former = await OpenNewestSoundAsync(names, warn);
        if (former is not null && former.Content.Pattern != pattern)
        {
            throw new IOException($"This place has backups of \"{former.Content.Pattern}\", which those of \"{pattern}\" would push out. Name another place.");
        }

        var writer = new GenerationWriter(folder, source, await folder.ListAsync(Pieces), warn);
        var generation = await writer.WriteAsync(pattern, former?.Content);

        // A lock on a bucket can expire, and another backup may then have removed pieces.
        var present = await folder.ListAsync(Pieces);
        if (generation.Channels.SelectMany(PiecesOf).FirstOrDefault(piece => !present.ContainsKey(PathOf(piece))) is { } missing)
        {
            throw new IOException($"{PathOf(missing)} has vanished while the backup ran.");
        }

        var name = NameAfter(names, DateTimeOffset.FromUnixTimeMilliseconds(generation.Head.TakenAt));
        var bytes = generation.ToByteArray();
        await folder.WriteAsync($"{Generations}/{name}", (byte[])[.. bytes, .. SHA256.HashData(bytes)]);
        var added = new AddedGeneration(Open(name, generation), writer.WrittenBytes + bytes.Length, Removed: 0);
        if (writer.LacksStreams)
        {
            return added;
        }

        try
        {
            return added with { Removed = await PruneAsync([.. names, name], keep, present, warn) };
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return added with { PruneFailure = exception.Message };
        }
    }

    internal static string PathOf(Piece piece)
    {
        var hash = Convert.ToHexStringLower(piece.Hash.Span);
        return $"{Pieces}/{hash[..2]}/{hash}";
    }

    internal static IEnumerable<Piece> PiecesOf(SavedChannel channel) => channel.StatePiece is { } state ? channel.Pieces.Append(state) : channel.Pieces;

    private static BackupNotReadException Gone(string message) => new(message) { IsGone = true };

    private SavedGeneration Open(string name, Generation content) => new((channel, piece) => ReadAsync(name, channel, piece), name, content);

    private async Task<byte[]> ReadAsync(string generation, SavedChannel channel, Piece piece)
    {
        var bytes = await ReadFileAsync(PathOf(piece));

        // A generation is removed before its pieces, so one that is still there has really lost this piece.
        if (bytes is null && await ReadFileAsync($"{Generations}/{generation}") is null)
        {
            throw Gone($"A newer backup has pushed generation {generation} out while it was read.");
        }

        return bytes is not null && piece.Hash.Span.SequenceEqual(SHA256.HashData(bytes))
            ? bytes
            : throw new IOException($"{PathOf(piece)} is {(bytes is null ? "missing" : "damaged")}. It is a part of {channel.Stream}.");
    }

    private async Task<byte[]?> ReadFileAsync(string path)
    {
        try
        {
            return await folder.ReadAsync(path);
        }
        catch (IOException exception)
        {
            throw new BackupNotReadException(exception.Message, exception);
        }
    }

    private static bool IsName(string name) => TimeOf(name) is not null;

    private static DateTimeOffset? TimeOf(string name) =>
        DateTimeOffset.TryParseExact(name, "yyyy-MM-ddTHHmmss'Z'", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time : null;

    /// <summary>Names go by the time. A new one sorts last even if the clock was set back, or it would be the first to be removed.</summary>
    private static string NameAfter(string[] names, DateTimeOffset time) =>
        (names.Length > 0 && TimeOf(names[^1])!.Value.AddSeconds(1) is var next && next.UtcTicks > time.UtcTicks ? next : time)
            .UtcDateTime.ToString("yyyy-MM-ddTHHmmss'Z'", CultureInfo.InvariantCulture);

    private async Task<SavedGeneration?> TryOpenAsync(string name, Action<string> warn)
    {
        try
        {
            return await OpenAsync(name);
        }
        catch (IOException exception)
        {
            warn(exception.Message);
            return null;
        }
    }

    /// <summary>Passes over damaged generations. One that is only not read fails the backup, which could otherwise push it out with nothing.</summary>
    private async Task<SavedGeneration?> OpenNewestSoundAsync(string[] names, Action<string> warn)
    {
        foreach (var name in Enumerable.Reverse(names))
        {
            try
            {
                return await OpenAsync(name);
            }
            catch (IOException exception) when (exception is not BackupNotReadException)
            {
                warn(exception.Message);
            }
        }

        return null;
    }

    /// <summary>The newest generation without a fault, and the newest that is of one moment too. Worse ones must not push these out.</summary>
    private async Task<List<string>> FindBestAsync(string[] names)
    {
        var best = new List<string>();
        foreach (var name in Enumerable.Reverse(names))
        {
            IReadOnlyList<BackupRemark> remarks;
            try
            {
                remarks = (await OpenAsync(name)).Remarks;
            }
            catch (IOException exception) when (exception is not BackupNotReadException)
            {
                // A damaged generation is none of the best.
                continue;
            }

            if (remarks.Count == 0)
            {
                return [.. best, name];
            }

            if (best.Count == 0 && !remarks.Any(static remark => remark.IsFault))
            {
                best.Add(name);
            }
        }

        return best;
    }

    private async Task<int> PruneAsync(string[] names, int keep, Dictionary<string, long> unused, Action<string> warn)
    {
        var best = names.Length > keep ? await FindBestAsync(names) : [];
        var removed = names.SkipLast(keep).Except(best, StringComparer.Ordinal).ToList();
        foreach (var name in removed)
        {
            await folder.DeleteAsync($"{Generations}/{name}");
        }

        foreach (var name in names.Except(removed, StringComparer.Ordinal))
        {
            // What a generation that cannot be read now needs is unknown, so every piece stays.
            if (await TryOpenAsync(name, warn) is not { } kept)
            {
                return removed.Count;
            }

            kept.Content.Channels.SelectMany(PiecesOf).ToList().ForEach(piece => unused.Remove(PathOf(piece)));
        }

        // Files of other names are not this program's.
        foreach (var path in unused.Keys.Where(static path => path.Split('/') is [_, { Length: 2 }, { Length: >= 2 * SHA256.HashSizeInBytes }]))
        {
            await folder.DeleteAsync(path);
        }

        return removed.Count;
    }
}

/// <summary>The result of a backup to a repository.</summary>
/// <param name="Generation">The new generation.</param>
/// <param name="WrittenBytes">What was new, and had to be written.</param>
/// <param name="Removed">Number of the old generations that went.</param>
public sealed record AddedGeneration(SavedGeneration Generation, long WrittenBytes, int Removed)
{
    /// <summary>Why old generations or their pieces have stayed; null if they went.</summary>
    public string? PruneFailure { get; init; }
}
