using System.Globalization;
using System.Text;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>
/// The indexes among the files of a snapshot by nats-server. Its blocks still have messages that only these call deleted. The index is written after the
/// blocks, so it may be ahead, and have dropped a key's value for a newer one that the snapshot lacks.
/// </summary>
public sealed class SnapshotIndex
{
    private const string Folder = "msgs/";

    private StreamIndex _index = new();
    private (byte[] Content, string Stream) _file = ([], "");

    /// <summary>The deletions of an index that is ahead which no missing message has caused; null for any other index.</summary>
    private SequenceBits? _certain;

    /// <summary>Takes a file of the snapshot, and passes over all but the indexes.</summary>
    /// <exception cref="SourceException">The index is of a newer version.</exception>
    public void Add(string file, byte[] content, string stream)
    {
        if (file == Folder + StreamIndex.File)
        {
            if (StreamIndex.Read(content, stream, key: null) is { } index)
            {
                (_index, _file) = (index, (content, stream));
            }
        }
        else if (_index.End is null && file.EndsWith(BlockFile.IndexExtension, StringComparison.Ordinal) && NumberOf(file) is { } number)
        {
            _index.AddBlock(number, content);
        }
    }

    /// <summary>Compares the index with the blocks, once all files are added. The blocks are read only if the index is ahead of them.</summary>
    /// <param name="last">The last sequence in any block.</param>
    /// <param name="blocks">The blocks in their order, which are known to be sound.</param>
    /// <param name="limits">The settings of the stream.</param>
    public void Compare(ulong last, IEnumerable<(string Name, byte[] Content)> blocks, SnapshotLimits limits)
    {
        if (_index.End is null || _index.LastSequence <= last)
        {
            return;
        }

        // Without these, each deletion behind the first message has its tombstone in the blocks.
        _certain = new SequenceBits();
        if (limits is { MaxPerSubject: <= 0, AllowsRollups: false })
        {
            return;
        }

        var subjects = new Dictionary<string, Subject>(StringComparer.Ordinal);
        foreach (var (name, content) in blocks)
        {
            var isDeleted = FindIndexed(name);
            for (var at = 0; BlockRecord.TryRead(content.AsSpan(at), out var record); at += record.Length)
            {
                if (record.IsMessage)
                {
                    Take(subjects, record, isDeleted(record.Sequence), limits);
                }
            }
        }

        // Only where subjects stand alone: an object needs its chunks, although the index no longer has their subject.
        if (limits.MaxPerSubject > 0)
        {
            // A subject of which the index counts more messages than the blocks have has got new ones.
            StreamIndex.Read(_file.Content, _file.Stream, key: null, (subject, count) =>
            {
                if (Encoding.Latin1.GetString(subject) is var name && subjects.TryGetValue(name, out var known) && count > known.Kept)
                {
                    subjects.Remove(name);
                }
            });

            // A limit of the stream or a rollup of all may have removed the first messages for one that the blocks lack.
            var mayLackCause = limits.DropsOldest || (limits.AllowsRollups && _index.Messages > 0 && _index.FirstSequence > last);
            foreach (var (sequence, _) in subjects.Values.SelectMany(static subject => subject.Doubtful))
            {
                if (sequence >= _index.FirstSequence || !mayLackCause)
                {
                    _certain.Add(sequence);
                }
            }
        }
    }

    /// <summary>Returns the test for the deleted sequences of a block.</summary>
    /// <param name="file">The block's name in the snapshot.</param>
    public Predicate<ulong> FindDeleted(string file) => _certain is null ? FindIndexed(file) : _certain.Contains;

    private static long? NumberOf(string file) => file.StartsWith(Folder, StringComparison.Ordinal)
        && long.TryParse(Path.GetFileNameWithoutExtension(file), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private Predicate<ulong> FindIndexed(string file)
    {
        var first = Math.Max(_index.FirstSequence, NumberOf(file) is { } number ? _index.Blocks.GetValueOrDefault(number).First : 0);
        return sequence => sequence < first || _index.Deleted.Contains(sequence);
    }

    /// <summary>Confirms the deletions that a message explains. It has replaced the older ones of its subject even if it is gone itself.</summary>
    private void Take(Dictionary<string, Subject> subjects, in BlockRecord record, bool isDeleted, SnapshotLimits limits)
    {
        // Subjects need not be UTF-8, so each byte stands for one character.
        var name = Encoding.Latin1.GetString(record.Subject);
        if (!subjects.TryGetValue(name, out var subject))
        {
            if (!isDeleted)
            {
                return;
            }

            subjects[name] = subject = new Subject();
        }

        var isRollup = limits.AllowsRollups && Ascii.EqualsIgnoreCase(HeaderLines.Find(record.Headers, "Nats-Rollup"u8), "sub"u8);
        subject.Count++;
        while (subject.Doubtful.TryPeek(out var older) && (isRollup || (limits.MaxPerSubject > 0 && subject.Count - older.Place >= limits.MaxPerSubject)))
        {
            _certain!.Add(subject.Doubtful.Dequeue().Sequence);
        }

        if (isDeleted)
        {
            subject.Doubtful.Enqueue((record.Sequence, subject.Count));
        }
        else
        {
            subject.Kept++;
        }
    }

    /// <summary>The messages of a subject, from the first one on that the index calls deleted.</summary>
    private sealed class Subject
    {
        public long Count { get; set; }

        /// <summary>The number of those that the index has.</summary>
        public ulong Kept { get; set; }

        /// <summary>Those that the index calls deleted, and that no later message in the blocks has replaced.</summary>
        public Queue<(ulong Sequence, long Place)> Doubtful { get; } = new();
    }
}

/// <summary>The settings by which a new message removes older ones.</summary>
/// <param name="MaxPerSubject">The most messages of a subject; 0 or less for no limit.</param>
/// <param name="AllowsRollups">Whether a message may replace others by its header.</param>
/// <param name="DropsOldest">Whether a limit of the whole stream removes its first messages.</param>
public readonly record struct SnapshotLimits(long MaxPerSubject, bool AllowsRollups, bool DropsOldest);
