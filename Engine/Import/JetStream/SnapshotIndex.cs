using System.Globalization;

namespace Bayou.Import.JetStream;

/// <summary>The indexes among the files of a snapshot by nats-server. Its blocks still have messages that only these call deleted.</summary>
public sealed class SnapshotIndex
{
    private const string Folder = "msgs/";

    private StreamIndex _index = new();

    /// <summary>Takes a file of the snapshot, and passes over all but the indexes.</summary>
    /// <exception cref="SourceException">The index is of a newer version.</exception>
    public void Add(string file, ReadOnlySpan<byte> content, string stream)
    {
        if (file == Folder + StreamIndex.File)
        {
            _index = StreamIndex.Read(content, stream, key: null) ?? _index;
        }
        else if (_index.End is null && file.EndsWith(BlockFile.IndexExtension, StringComparison.Ordinal) && NumberOf(file) is { } number)
        {
            _index.AddBlock(number, content);
        }
    }

    /// <summary>Returns the test for the deleted sequences of a block.</summary>
    /// <param name="file">The block's name in the snapshot.</param>
    /// <param name="last">The last sequence in any block.</param>
    public Predicate<ulong> FindDeleted(string file, ulong last)
    {
        // The index is written after the blocks. One that is ahead may have dropped a key's value for a newer one that the snapshot lacks.
        if (_index.End is not null && _index.LastSequence > last)
        {
            return static _ => false;
        }

        var first = Math.Max(_index.FirstSequence, NumberOf(file) is { } number ? _index.Blocks.GetValueOrDefault(number).First : 0);
        return sequence => sequence < first || _index.Deleted.Contains(sequence);
    }

    private static long? NumberOf(string file) => file.StartsWith(Folder, StringComparison.Ordinal)
        && long.TryParse(Path.GetFileNameWithoutExtension(file), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
