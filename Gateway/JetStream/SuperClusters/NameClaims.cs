using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// Keeps clusters that reach each other from taking one name or subject. A cluster notes its claim and then asks the others, so of two that act at once at
/// least one sees the other's claim. The cluster whose name sorts later gives way. One that does not answer is judged by its stored list.
/// </summary>
internal sealed class NameClaims
{
    private const string Verb = "JS_CLAIM";

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestContest = TimeSpan.FromSeconds(3);

    private readonly StreamDirectory _directory;
    private readonly HomeCalls _calls;
    private readonly IGrainFactory _grains;
    private readonly TimeProvider _time;

    public NameClaims(StreamDirectory directory, ListExchange exchange, HomeCalls calls, IGrainFactory grains, TimeProvider time)
    {
        (_directory, _calls, _grains, _time) = (directory, calls, grains, time);
        calls.Handle(Verb, async (_, body) =>
        {
            // Claims are read first, since one ends only after its stream is in the list.
            var (wanted, claims) = (DirectoryJson.Read<NameClaim>(body), await LeaderCalls.RetryAsync(time, () => Claims.ListAsync()));
            var verdict = Judge(wanted, await exchange.ReadOwnAsync(), claims);

            // The view of a channel is in no list, but would hide the new stream from this cluster's clients.
            var isView = wanted.IsNew
                && await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IStreamsGrain>(0).FindAsync(wanted.Key)) is { IsCapturing: false };
            return DirectoryJson.Write(isView ? ClaimVerdict.NameTaken : verdict);
        });
    }

    private IClaimsGrain Claims => _grains.GetGrain<IClaimsGrain>(0);

    private TimeSpan Pause => CallTimes.Of(_time).FirstPause * 2;

    /// <summary>Judges a claim by the streams and the claims of other clusters.</summary>
    public static ClaimVerdict Judge(NameClaim wanted, IEnumerable<DirectoryEntry> streams, IEnumerable<NameClaim> claims)
    {
        var account = ChannelKey.Parse(wanted.Key).Account;
        List<DirectoryEntry> listed = [.. streams.Where(entry => entry.Account == account)];
        return wanted.IsNew && listed.Exists(entry => entry.Key == wanted.Key) ? ClaimVerdict.NameTaken
            : listed.Exists(entry => entry.Key != wanted.Key && SubjectNames.Overlap(entry.Subjects, wanted.Subjects)) ? ClaimVerdict.SubjectsTaken
            : claims.Any(claim => claim.Key == wanted.Key
                || (ChannelKey.Parse(claim.Key).Account == account && SubjectNames.Overlap(claim.Subjects, wanted.Subjects))) ? ClaimVerdict.Claimed
            : ClaimVerdict.Free;
    }

    /// <summary>Creates or updates a stream, unless another cluster has its name or its new subjects, and tells the others of it.</summary>
    /// <param name="stream">The new settings, under the cluster's name for the stream.</param>
    /// <param name="current">The present settings; null for a new stream.</param>
    /// <param name="change">Makes the change in this cluster.</param>
    public async Task<StreamChange> ChangeAsync(StreamSettings stream, StreamSettings? current, Func<Task<StreamChange>> change)
    {
        var own = _directory.View.Own;
        if (DirectoryEntry.Of(stream, own) is not { } entry)
        {
            return await change();
        }

        // A stream that moves has its name and its subjects already.
        var isMove = !stream.Allows(StreamUse.Find) || current?.Allows(StreamUse.Find) == false || (current is null && stream.Generation > 0);
        var wanted = new NameClaim(stream.Name, IsNew: current is null, [.. stream.Subjects.Except(current?.Subjects ?? [], StringComparer.Ordinal)]);
        var outcome = isMove || wanted is { IsNew: false, Subjects: [] } ? await change() : await ClaimAsync(wanted, change);
        var isNews = current is null || !DirectoryJson.Write(entry).SequenceEqual(DirectoryJson.Write(DirectoryEntry.Of(current, own)));
        if (outcome.Outcome == StreamOutcome.Done && isNews)
        {
            await _directory.AnnounceAsync();
        }

        return outcome;
    }

    private async Task<StreamChange> ClaimAsync(NameClaim wanted, Func<Task<StreamChange>> change)
    {
        var (id, begun, isHeld, shallHold) = (Chance.NewGuid(), _time.GetTimestamp(), false, true);
        try
        {
            while (_time.GetElapsedTime(begun) < LongestContest)
            {
                if (isHeld != shallHold)
                {
                    isHeld = shallHold;
                    await LeaderCalls.RetryAsync(_time, () => shallHold ? Claims.PutAsync(id, wanted) : Claims.RemoveAsync(id));
                }

                var verdicts = await AskAsync(wanted);
                switch (verdicts.Values.Max())
                {
                    case ClaimVerdict.NameTaken:
                        // The request goes on to that cluster, as soon as the directory has its stream.
                        await Task.WhenAll(verdicts.Keys.Where(one => verdicts[one] == ClaimVerdict.NameTaken && _calls.Reaches(one))
                            .Select(_directory.RefreshAsync));
                        return new StreamChange(StreamOutcome.Exists);
                    case ClaimVerdict.SubjectsTaken:
                        return new StreamChange(StreamOutcome.SubjectsTaken);
                    case ClaimVerdict.Free when isHeld:
                        return await change();
                }

                shallHold = !verdicts.Any(one => one.Value == ClaimVerdict.Claimed && string.CompareOrdinal(one.Key, _directory.View.Own) < 0);
                await Task.Delay(Pause, _time);
            }

            return new StreamChange(StreamOutcome.Unavailable, Reason: "another cluster is about to take the stream's name or subjects");
        }
        finally
        {
            // A claim that cannot be removed expires.
            (isHeld ? Claims.RemoveAsync(id) : Task.CompletedTask).Ignore();
        }
    }

    /// <summary>The verdicts by cluster. That of the stored lists stands under this cluster's name.</summary>
    private async Task<Dictionary<string, ClaimVerdict>> AskAsync(NameClaim wanted)
    {
        var question = DirectoryJson.Write(wanted);
        var answers = await Task.WhenAll(
            _calls.InReach.Select(async cluster => (Cluster: cluster, Body: await _calls.CallAsync(cluster, Verb, question, AnswerTimeout))));
        var verdicts = answers.Where(static answer => answer.Body is not null)
            .ToDictionary(static answer => answer.Cluster, static answer => DirectoryJson.Read<ClaimVerdict>(answer.Body!), StringComparer.Ordinal);
        var view = _directory.View;
        verdicts[view.Own] = Judge(wanted, view.FindElsewhere(ChannelKey.Parse(wanted.Key).Account).Where(entry => !verdicts.ContainsKey(entry.Home)), []);
        return verdicts;
    }
}

/// <summary>The answer to a claim, by growing weight. The numbers are sent to other clusters.</summary>
internal enum ClaimVerdict
{
    Free = 0,

    /// <summary>A stream of the other cluster is about to take the name or a subject.</summary>
    Claimed = 1,
    SubjectsTaken = 2,
    NameTaken = 3,
}
