using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Import.JetStreamCluster;

/// <summary>Compares the replicas of a stream, to find the one that lacks the fewest messages.</summary>
/// <param name="map">Applies the transform of a stream.</param>
/// <param name="note">Takes what is left out on purpose.</param>
internal sealed class ReplicaComparison(SubjectMapper map, Action<string> note)
{
    /// <summary>The furthest log. Of those that end alike it is the copy's own, since another may have dropped entries that its files lack.</summary>
    public static RaftLog? LogFor(Copy<StreamFolder> copy, List<Copy<StreamFolder>> copies) =>
        copies.Prepend(copy).Select(static one => one.Log).OfType<RaftLog>().MaxBy(static log => log.End);

    /// <summary>
    /// After a kill no file shows whether a missing block was emptied or lost, but another replica does. Each is brought to the end of the log, and the one
    /// that then has the most is taken. A replica that may have missed a deletion for good is left out.
    /// </summary>
    /// <returns>
    /// The replica and, if it is not the furthest, the messages that the furthest shows as removed: the log has no removals by limits or acks. Those that
    /// left no trace there are kept, since a loss is worse than a repeat.
    /// </returns>
    public (Copy<StreamFolder> Copy, Func<ulong, bool>? IsRemoved) FindFullest(
        AssignedStream stream, Copy<StreamFolder> furthest, List<Copy<StreamFolder>> copies, Func<BlockRecord, bool> isConsumed)
    {
        var (config, files) = (stream.Assignment.Description.Config, furthest.Files.Messages);
        var rivals = copies.FindAll(copy => files.MayLackMessagesOf(copy.Files.Messages) && LogFor(copy, copies)?.Covers(copy.Log) == true);
        if (rivals.Count == 0 || TryOut(furthest, isRemoved: null) is not { } first)
        {
            return (furthest, null);
        }

        var fullest = rivals.Select(rival => TryOut(rival, first.IsRemoved)).OfType<Trial>().Where(trial => trial.End == first.End).Prepend(first)
            .MaxBy(trial => (trial.Weight, !trial.Copy.Files.Messages.SeemsDamaged(config)))!.Copy;
        return (fullest, fullest == furthest ? null : first.IsRemoved);

        // Null if the log cannot be replayed without a loss. The real replay reports that.
        Trial? TryOut(Copy<StreamFolder> copy, Func<ulong, bool>? isRemoved)
        {
            var isDamaged = false;
            var replay = new StreamReplay(
                stream, copy.Files.Messages, LogFor(copy, copies)!, copies.Count >= stream.Assignment.Peers.Count, map, _ => isDamaged = true, static _ => { });
            try
            {
                var changes = replay.Run(isConsumed);
                if (isDamaged)
                {
                    return null;
                }

                var found = copy.Files.Messages.Weigh(config, changes, replay.Matters(isConsumed, files.LastTimestamp), isRemoved);
                return new Trial(copy, changes.LastSequence, found.Weight, found.IsRemoved);
            }
            catch (InvalidDataException)
            {
                return null;
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException && copy != furthest)
            {
                note($"Stream {stream.Account} > {stream.Name}: its replica in {copy.Server.Name} is not compared with the others: {exception.Message}");
                return null;
            }
        }
    }

    /// <summary>A replica after the replay of the log: its last sequence, the measure of its messages, and those that it shows as removed.</summary>
    private sealed record Trial(Copy<StreamFolder> Copy, ulong End, UInt128 Weight, Func<ulong, bool> IsRemoved);
}
