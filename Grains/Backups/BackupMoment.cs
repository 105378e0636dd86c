using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;

namespace Bayou.Grains.Backups;

/// <summary>
/// Pins all channels of a backup at one moment, so that a message on its way between two of them is in at least one, and no position is ahead of its messages.
/// <list type="number">
/// <item>Each channel's leader pins it. That takes its time, holds up no client, and covers all that was acknowledged before.</item>
/// <item>All silos stop their channels, and move the pins up to what they have applied. They go on when all have answered. So there was an instant at which
/// all stood still, and the pins have the state of that instant.</item>
/// <item>If a pause ran out, or a channel has got another leader, is new, is back or is deleted, another round follows.</item>
/// </list>
/// </summary>
/// <param name="host">This silo.</param>
/// <param name="grains">Reaches the leaders.</param>
/// <param name="holders">Reaches the silos.</param>
/// <param name="time">The clock.</param>
/// <param name="list">Lists the channels to save, as they are now.</param>
/// <param name="searchTime">No round begins after this time, so that the answer comes before the command gives up.</param>
internal sealed class BackupMoment(
    ReplicaHost host, IGrainFactory grains, PinHolders holders, TimeProvider time, Func<Task<Generation>> list, TimeSpan searchTime)
{
    /// <summary>Leaders that are asked at a time. An idle channel may have to elect one first.</summary>
    private const int MaxUnderWay = 64;

    private static readonly TimeSpan AbsenceCheckInterval = TimeSpan.FromMilliseconds(250);

    private readonly string _id = host.Services.Random.GetHexString(32, lowercase: true);

    /// <summary>The result for each group that was to be pinned.</summary>
    private readonly Dictionary<ulong, PinResult> _results = [];

    /// <summary>The start of the wait for channels whose servers are down. All share one wait, since thousands may be down with one server.</summary>
    private readonly Lazy<long> _absentSince = new(time.GetTimestamp);

    /// <summary>Longer than a failover takes.</summary>
    private TimeSpan PinTimeout => CallTimes.Of(time).RetryTime * 1.2;

    /// <summary>Returns the channels with their pins. The caller releases them, by the id of the backup.</summary>
    public async Task<Generation> FixAsync()
    {
        try
        {
            return await SearchAsync();
        }
        catch
        {
            // The caller never learns the id, and the pins would hold up erasures and compactions until they lapse.
            await holders.ReleaseAllAsync(_id);
            throw;
        }
    }

    private async Task<Generation> SearchAsync()
    {
        var (begun, listed) = (time.GetTimestamp(), await list());
        if (holders.Older is { } older)
        {
            listed.Remarks.Add(BackupRemarks.OlderServer(older));
            return listed;
        }

        // Messages that were acknowledged before this time are in the backup.
        var takenAt = listed.Head.TakenAt;
        var due = Finished(listed).ToList();
        for (var round = 1; ; round++)
        {
            await PinAsync(due, round);
            var isAlone = Finished(listed).Count() <= 1;
            var replicas = isAlone ? null : await PauseAsync(round);

            // After the pins, so that the head has every key that their messages can be under.
            var before = listed;
            listed = await list();
            var isLast = time.GetElapsedTime(begun) > searchTime;
            due = [.. Finished(listed).Where(channel => !IsSettled(channel.Group, replicas) || (!isLast && MayBeBack(channel)))];
            if (due.Count == 0 && (isAlone || (replicas is not null && !IsAnyDeletedSince(replicas, before, listed))))
            {
                break;
            }

            if (isLast)
            {
                await PinAsync(due, round + 1);
                listed.Remarks.Add(BackupRemarks.NoMoment);
                break;
            }

            if ((!isAlone && replicas is null) || round > 2)
            {
                // Publishers get their turn, longer as the search goes on, and two backups that have met do not meet again.
                await Task.Delay(BackupPins.LongestPause * (2 + (2 * host.Services.Random.NextDouble())) * Math.Min(1 + (round / 4), 4), time);
            }
        }

        listed.Head.TakenAt = takenAt;
        return WithPins(listed);
    }

    private static IEnumerable<SavedChannel> Finished(Generation listed) => listed.Channels.Where(static channel => !channel.IsUnfinished);

    /// <summary>Whether a channel that had messages during the pause is gone from the list. The moment would lack it.</summary>
    private static bool IsAnyDeletedSince(ILookup<ulong, (string Silo, PausedReplica Replica)> replicas, Generation before, Generation after) =>
        Finished(before).Select(static channel => channel.Group).Except(Finished(after).Select(static channel => channel.Group))
            .Any(group => replicas[group].Any(static found => found.Replica.HasMessages));

    private bool IsAbsent(SavedChannel channel) => host.Registry.IsAbsent(new ChannelName(channel.Name));

    /// <summary>Whether a channel could not be pinned, though enough of its servers are up now.</summary>
    private bool MayBeBack(SavedChannel channel) => _results.GetValueOrDefault(channel.Group).Absence is not null && !IsAbsent(channel);

    /// <summary>Whether a group needs no other pin. Without the replicas of a pause, only a silo that is gone shows that it does.</summary>
    private bool IsSettled(ulong group, ILookup<ulong, (string Silo, PausedReplica Replica)>? replicas)
    {
        if (!_results.TryGetValue(group, out var result))
        {
            // The channel is new. It is left out unless a message may have moved there before the pause.
            return replicas is not null && !replicas[group].Any(static found => found.Replica.HasMessages);
        }

        if (result.Silo is null || replicas is null)
        {
            return result.Silo is null || holders.Present.Contains(result.Silo, StringComparer.Ordinal);
        }

        // A later leader needs the votes of a majority, so some replica would know its term.
        var pinned = replicas[group].FirstOrDefault(found => found.Silo == result.Silo).Replica.PinnedTerm;
        return pinned > 0 && replicas[group].All(found => found.Replica.Term <= pinned);
    }

    private async Task PinAsync(List<SavedChannel> channels, int round)
    {
        var (results, taken) = (new PinResult[channels.Count], -1);
        await Task.WhenAll(Enumerable.Range(0, Math.Min(MaxUnderWay, channels.Count)).Select(async _ =>
        {
            while (Interlocked.Increment(ref taken) is var next && next < channels.Count)
            {
                results[next] = await PinAsync(channels[next], round);
                await holders.KeepAllAsync(_id);
            }
        }));
        foreach (var (channel, result) in channels.Zip(results))
        {
            _results[channel.Group] = result;
        }
    }

    private async Task<PinResult> PinAsync(SavedChannel channel, int round)
    {
        while (IsAbsent(channel))
        {
            if (time.GetElapsedTime(_absentSince.Value) >= searchTime / 2)
            {
                return new PinResult(Silo: null, host.DescribeAbsent());
            }

            await Task.Delay(AbsenceCheckInterval, time);
        }

        using var limit = new CancellationTokenSource(PinTimeout, time);
        try
        {
            var silo = await LeaderCalls.RetryAsync(time, () => grains.GetChannel(channel.Name).PinAsync(channel.Group, _id, round), limit.Token);
            return new PinResult(silo, Absence: null);
        }
        catch (Exception exception) when (exception.IsFailedCall() || exception is OperationCanceledException)
        {
            return new PinResult(Silo: null, $"it has no leader that answers, and {host.DescribeAbsent()}");
        }
    }

    /// <summary>The replicas of all silos, by their groups; null unless all silos stood still at the same time.</summary>
    private async Task<ILookup<ulong, (string Silo, PausedReplica Replica)>?> PauseAsync(int round)
    {
        // The first call to a silo is slow, and one that does not answer would hold the others for nothing.
        var silos = holders.Present;
        if ((await Task.WhenAll(silos.Select(silo => holders.KeepAsync(silo, _id)))).Contains(false))
        {
            return null;
        }

        var answers = await Task.WhenAll(silos.Select(silo => holders.PauseAsync(silo, _id, round)));
        var haveLasted = await Task.WhenAll(silos.Select(silo => holders.ResumeAsync(silo, _id, round)));
        return Array.Exists(answers, static answer => answer is null) || haveLasted.Contains(false) ? null
            : silos.Zip(answers).SelectMany(static answer => answer.Second!.Select(replica => (Silo: answer.First, Replica: replica)))
                .ToLookup(static found => found.Replica.Group);
    }

    private Generation WithPins(Generation listed)
    {
        var pinned = new Generation { Head = listed.Head, Id = _id, Remarks = { listed.Remarks } };
        foreach (var channel in listed.Channels)
        {
            var result = _results.GetValueOrDefault(channel.Group);
            if (channel.IsUnfinished || result != default)
            {
                channel.Pin = result.Silo is null ? "" : new BackupPin(_id, result.Silo).ToString();
                channel.Absence = result.Absence ?? "";
                pinned.Channels.Add(channel);
            }
        }

        return pinned;
    }

    /// <summary>The silo that holds a channel's pin, or why there is none. Neither if the channel has been deleted.</summary>
    private readonly record struct PinResult(string? Silo, string? Absence);
}
