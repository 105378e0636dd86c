using Bayou.Grains.Channels.Log;

namespace Bayou.Grains.Channels;

/// <summary>Encodes the messages that a log entry removes as runs of sequences: for each run, its distance from the previous run and its length.</summary>
internal static class RemovedRuns
{
    /// <summary>Builds the entry that removes these messages, which may be in any order but must be distinct.</summary>
    public static Remove ToEntry(List<(ulong Sequence, uint Size)> messages)
    {
        messages.Sort(static (one, other) => one.Sequence.CompareTo(other.Sequence));
        var entry = new Remove();
        var (first, end, before) = (0UL, 0UL, 0UL);
        foreach (var (sequence, size) in messages)
        {
            entry.Bytes += size;
            if (sequence != end || first == 0)
            {
                Add(entry, first, end, ref before);
                first = sequence;
            }

            end = sequence + 1;
        }

        Add(entry, first, end, ref before);
        return entry;
    }

    /// <summary>How many messages an entry removes.</summary>
    public static ulong Count(Remove entry)
    {
        var count = 0UL;
        for (var i = 1; i < entry.Runs.Count; i += 2)
        {
            count += entry.Runs[i];
        }

        return count;
    }

    public static IEnumerable<(ulong First, ulong Last)> Read(Remove entry)
    {
        var end = 0UL;
        for (var i = 0; i + 1 < entry.Runs.Count; i += 2)
        {
            var first = end + entry.Runs[i];
            end = first + entry.Runs[i + 1];
            yield return (first, end - 1);
        }
    }

    private static void Add(Remove entry, ulong first, ulong end, ref ulong before)
    {
        if (first > 0)
        {
            entry.Runs.Add(first - before);
            entry.Runs.Add(end - first);
            before = end;
        }
    }
}
