using System.Collections.Concurrent;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;

namespace Bayou.Grains.LiveMigration;

/// <summary>Collects what stands against opening streams, each finding with the streams or consumers that it concerns. Any thread.</summary>
/// <param name="all">All streams, as they were at the first look at the old server.</param>
/// <param name="wanted">Those that are to be opened, with the newest figures of their copies.</param>
internal sealed class StreamFinishCheck(StreamPair[] all, StreamPair[] wanted)
{
    private readonly ConcurrentQueue<(string Finding, string Name)> _obstacles = [];
    private readonly ConcurrentQueue<(string Finding, string Name)> _warnings = [];

    public List<string> Obstacles => Word(_obstacles);

    public List<string> Warnings => Word(_warnings);

    /// <summary>Compares the first look with the copies, and with a second look.</summary>
    public void Compare(OldAccounts later)
    {
        foreach (var (account, problem) in later.Problems)
        {
            _obstacles.Enqueue(("The streams of these accounts cannot be listed", $"{account} ({problem})"));
        }

        var staying = all.Where(static pair => pair.Stage == MirrorStage.Copying).ExceptBy(wanted.Select(static pair => pair.Name), static pair => pair.Name)
            .ToList();
        foreach (var pair in wanted)
        {
            if ((pair.Obstacle ?? later.FindProblem(pair.Name)) is { } obstacle)
            {
                _obstacles.Enqueue(("Streams are not ready", $"{pair.Name} ({obstacle})"));
            }
            else if (HasMoved(pair, later))
            {
                _obstacles.Enqueue(("Messages are still being published to the other server, in", pair.Name));
            }
            else if (!pair.IsEqual)
            {
                _obstacles.Enqueue(("Ask again in a moment: messages or removals are still to come, in", pair.Name));
            }
            else if (pair.Difference is { } difference)
            {
                _obstacles.Enqueue(("These copies differ; delete them here to have them made again", $"{pair.Name} ({difference})"));
            }
            else if (pair.Judge(later.Find(pair.Name)) == LoadVerdict.Fewer)
            {
                _obstacles.Enqueue(("The other server counts more messages than it has given; delete the copies to have them made again", pair.Name));
            }

            foreach (var other in staying.Where(other => NeedsFirst(pair, other)))
            {
                _obstacles.Enqueue(("Streams that copy each other are finished together, and that would leave out", other.Name));
            }
        }
    }

    /// <summary>Notes what the consumers of a stream show, and why the stream could not be opened.</summary>
    public void Note(string stream, StreamHandover handover, string? problem)
    {
        if (problem is not null)
        {
            _obstacles.Enqueue(("Streams are not ready", $"{stream} ({problem})"));
        }

        Array.ForEach(handover.InUse, name => _obstacles.Enqueue(("Clients are still reading from the other server, by", $"{stream} > {name}")));
        Array.ForEach(handover.Lacking, name =>
            _obstacles.Enqueue(("These consumers would pass over messages; let them acknowledge what they have first", $"{stream} > {name}")));
        Array.ForEach(handover.Unlisted, name => _obstacles.Enqueue((
            "The other server lists no pending messages of these consumers, so any of a former filter or given up would be lost; let them acknowledge what "
                + "they have, and delete what they have given up",
            $"{stream} > {name}")));
        Array.ForEach(handover.Repeating, name =>
            _warnings.Enqueue(("These consumers begin at their oldest unacknowledged message, and may get later ones again", $"{stream} > {name}")));
        Array.ForEach(handover.Rewinding, name =>
            _warnings.Enqueue(("These consumers have not acknowledged their first message, and may get older ones too", $"{stream} > {name}")));
        Array.ForEach(handover.Unplaced, name =>
            _warnings.Enqueue(("These sources go on behind the newest message that shows their position, and may copy some again", $"{stream} < {name}")));
    }

    /// <summary>The warning about streams that got messages on the old server while they were being opened; none if there are none.</summary>
    public List<string> FindLate(OldAccounts later) => Word(wanted.Where(pair => later.Find(pair.Name) is not null && HasMoved(pair, later))
        .Select(static pair => ("Messages reached the other server after the last check, and may be missing here, in", pair.Name)));

    private static bool HasMoved(StreamPair pair, OldAccounts later) =>
        later.Find(pair.Name) is var now && (now?.Created, now?.State.Last) != (pair.There?.Created, pair.There?.State.Last);

    /// <summary>A copy needs its origins here. A stream whose acks remove messages needs its copies, or it would not keep anything for them.</summary>
    private static bool NeedsFirst(StreamPair pair, StreamPair other) =>
        Copies(pair, other) || (pair.There?.RemovesAcknowledged == true && Copies(other, pair));

    private static bool Copies(StreamPair copy, StreamPair origin) =>
        copy.There?.Origins.Any(name => ChannelKey.Parse(copy.Name).Beside(name).ToString() == origin.Name) == true;

    private static List<string> Word(IEnumerable<(string Finding, string Name)> findings) =>
    [
        .. findings.GroupBy(static one => one.Finding, static one => one.Name)
            .Select(static names => $"{names.Key}: {FinishCheck.Name([.. names.Distinct().Order(StringComparer.Ordinal)])}."),
    ];
}
