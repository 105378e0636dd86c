using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Records.Jobs;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Publishes the messages of an outbox at the hub, and removes those that a stream there has acknowledged. They go in bursts, each after the last is
/// stored. After any failure the next burst is one message, so that none overtakes a message that the hub goes on refusing. A message that can never pass is
/// set aside. Two servers that forward at once do no harm: each sends in order, and the ids keep repetitions out. One caller at a time.
/// </summary>
/// <param name="outbox">The stream.</param>
/// <param name="options">The remote's settings.</param>
/// <param name="time">The clock for timeouts.</param>
/// <param name="status">Gets the reason why a message is not stored at the hub.</param>
/// <param name="announce">Gets the sequence of each message that is set aside, and the reason.</param>
/// <param name="warnOfGuess">Is called whenever the hub's streams cannot be told from those of other leaves.</param>
internal sealed class Forwarder(Outbox outbox, ForwardOptions options, TimeProvider time, JobStatus status, Action<ulong, string> announce, Action warnOfGuess)
{
    /// <summary>A nats-server does not answer a leaf whose account has no JetStream. That is assumed after so many requests, which take a minute.</summary>
    private const int MaxSilences = 12;

    /// <summary>The wait for the next ack, before and after the hub has shown that it has read the burst.</summary>
    private static readonly TimeSpan AckWait = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestSearch = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>The hub is trusted to remember an id for this long. Its duplicate window is two minutes by default.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromSeconds(20);

    /// <summary>A hub that takes other subjects may lack the stream for one for this long, as while it starts, before messages are set aside.</summary>
    private static readonly TimeSpan UnwantedTime = TimeSpan.FromMinutes(1);

    private readonly AccountConnection _connection = new(() => (outbox.Api.Router, outbox.Api.Replies), RequestRight.None);
    private readonly HubAcks _acks = new(time);
    private readonly OutboxQueue _queue = new(outbox, time);
    private readonly RefusedMessages _refused = new(time);

    /// <summary>How far an unfinished search has come; 0 if there is none. Nothing is sent meanwhile.</summary>
    private ulong _searchedTo;
    private ulong _lastSent;

    /// <summary>Messages that the hub may have without an ack were first sent after this time; null if that is not known.</summary>
    private long? _sentSince;

    /// <summary>
    /// Whether the hub may have messages that no search has found. Its duplicate window is not enough, since on a slow line they take longer than that to
    /// arrive again.
    /// </summary>
    private bool _isSearchDue;

    /// <summary>Whether the hub had no interest in the first message at the last try. The stream that brings that interest may have the message.</summary>
    private bool _lacksInterest;

    /// <summary>
    /// The values of <see cref="_lastSent"/> and <see cref="_sentSince"/> for the messages that wait, while a probe has them. Unknown for the probe of an
    /// earlier forwarder.
    /// </summary>
    private (ulong LastSent, long? SentSince) _beforeProbe;

    /// <summary>The first message for which the hub has had no stream, and since when; null once it has passed.</summary>
    private (ulong Sequence, long Since)? _unwanted;

    /// <summary>The first message that only a stream outside of the hub's list has stored, and since when; null once a listed one has.</summary>
    private (ulong Sequence, long Since)? _unlisted;

    /// <summary>Tells of the last message that was set aside or refused again.</summary>
    private string? _asideReason;

    /// <summary>Whether the hub has to name its streams, since neither a domain nor the settings do.</summary>
    private bool _needsList;

    /// <summary>The last such list. The receiver also keeps the names of earlier ones.</summary>
    private List<string> _lastList = [];

    /// <summary>The requests for that list that got no answer; null once one was answered.</summary>
    private int? _silenceCount = 0;

    /// <summary>Forwards until <paramref name="end"/> is cancelled.</summary>
    /// <exception cref="IOException">The outbox has been deleted.</exception>
    public async Task RunAsync(HubConnection hub, CancellationToken end)
    {
        await using var subscription = await _connection.SubscribeAsync(_acks.Subjects, _acks.Take);
        await _queue.BeginAsync(end);
        _acks.Receiver = HubReceiver.Of(options, hub, _queue);
        _needsList = !_acks.Receiver.IsNamed && hub.ServesApi;

        // The hub has announced its interest by the time it answers.
        await hub.SettleAsync().WaitAsync(end);
        var requests = new HubRequests(_connection, hub, time, () => Absence.IsAway(hub, _acks.Receiver));
        await using var api = new RemoteApi(requests, _acks.Receiver.Api, "_INBOX", time) { IsBusyAsync = requests.IsBusyAsync };
        var (search, length, isInDoubt) = (new HubSearch(api, outbox.Created, options.HubStream), 1, true);
        while (true)
        {
            var waiting = await _queue.ReadAsync(end);
            var outcome = new Outcome(0, isInDoubt && waiting is [var first, ..] ? await PrepareTryAsync(hub, api, first, end) : null);
            outcome = outcome.Problem is null && isInDoubt && NeedsSearch(waiting) ? await SearchAsync(hub, search, waiting, end) : outcome;
            if (outcome is (0, null) && waiting is not [] && !(isInDoubt && NeedsSearch(waiting)))
            {
                search.End();
                waiting = isInDoubt ? await RemoveOvertakersAsync(hub, waiting, end) : waiting;
                outcome = await SendAsync(hub, new HubStreams(api), waiting[..Math.Min(length, waiting.Length)], end);
                (length, isInDoubt) = outcome.Problem is null ? (Math.Min(2 * length, options.MaxInFlight), false) : (1, true);
            }

            var stored = waiting.Take(outcome.Count).Where(message => _acks.IsStored(message.Sequence));
            if (!await TrySendMqttCopiesAsync(hub, stored, end))
            {
                outcome = new Outcome(0, "the connection has not carried its copy for MQTT sessions");
            }

            if (outcome.Count > 0 && _queue.IsProbing)
            {
                await EndProbeAsync(hub, waiting[0], end);
                (length, isInDoubt) = (1, true);
                continue;
            }

            if (outcome.Count > 0)
            {
                await FinishAsync(hub, waiting[..outcome.Count], outcome.Aside, end);
            }

            if (outcome.Problem is { } problem)
            {
                status.Stand($"message {waiting[outcome.Count].Sequence} of {outbox.Name} waits: {problem}");
                if (outcome.IsRefused && !IsStrict && _refused.IsProbeDue)
                {
                    _beforeProbe = (_lastSent, _sentSince);
                    _refused.ProbedTo = await _queue.ProbeAsync(Math.Max(_refused.ProbedTo, waiting[outcome.Count].Sequence), _refused.MayPass, end);
                }

                await Task.Delay(Pause, time, end);
                continue;
            }

            if (outcome.Count == waiting.Length && await _queue.TryOfferAsync(end))
            {
                _sentSince = time.GetTimestamp();
            }

            ShowProgress();
            end.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Whether the hub may have forgotten the ids of messages that it has stored.</summary>
    private bool IsForgotten => _sentSince is not { } since || time.GetElapsedTime(since) > Remembered;

    private HubAbsence Absence => field ??= new(_queue, options.Subjects, time);

    private bool CanAskHub => _acks.Receiver.CanBeAsked;

    /// <summary>An owner who allows one message in flight asks for strict order.</summary>
    private bool IsStrict => options.MaxInFlight == 1;

    private static string ExplainDoubt(IOException exception) => $"the hub does not say whether it has it: {exception.Message}";

    /// <summary>Whether a stream of the hub has had messages under the same entry of the forwarded subjects.</summary>
    private bool IsTaken(StoredMessage message) => _queue.Taken.Any(taken => Wildcards.Overlap(taken, message.Subject));

    /// <summary>A search for no messages asks nothing, and so settles the doubt at any hub.</summary>
    private bool NeedsSearch(StoredMessage[] waiting) => CanAskHub && (_queue.IsAnswered || waiting is []) && (_isSearchDue || IsForgotten);

    /// <summary>Finds out whose acks count, and whether a search is possible and due. Returns why the message has to wait.</summary>
    private async Task<string?> PrepareTryAsync(HubConnection hub, RemoteApi api, StoredMessage first, CancellationToken end)
    {
        // The list may have been given up for other subjects, and this one's stream may be a new one.
        _needsList |= hub.ServesApi && !_acks.Receiver.IsNamed && IsTaken(first);
        if (await NameReceiverAsync(new HubStreams(api), first, end) is { } problem)
        {
            return problem;
        }

        try
        {
            if (CanAskHub)
            {
                await Absence.AskAsync(api, first.Subject, end);
            }
        }
        catch (IOException exception)
        {
            return ExplainDoubt(exception);
        }

        _isSearchDue |= IsForgotten || (_lacksInterest && hub.WantsAny([first.Subject]));
        return null;
    }

    /// <summary>Has a hub without a domain name its streams, again if one has answered that may be new. Returns why the hub does not.</summary>
    private async Task<string?> NameReceiverAsync(HubStreams streams, StoredMessage first, CancellationToken end)
    {
        try
        {
            // The subject of the first message may have left the settings.
            if (_needsList && (_acks.Receiver.Listed is null || _acks.HasHeardStranger)
                && await streams.ListAsync([.. options.Subjects, first.Subject], end) is { } names)
            {
                (_acks.HasHeardStranger, _silenceCount, _lastList) = (false, null, names);
                _acks.Receiver = _acks.Receiver with { Listed = [.. names.Union(_acks.Receiver.Listed ?? [], StringComparer.Ordinal)] };
            }
        }
        catch (IOException exception)
        {
            // A hub that has listed a stream before has JetStream, so its silence will pass.
            if (exception is not UnansweredException || _queue.Listed is not [] || _silenceCount is null
                || (!_queue.HasGivenUpList && ++_silenceCount < MaxSilences))
            {
                return $"the hub does not say which streams it has: {exception.Message}";
            }

            await _queue.GiveUpListAsync(end);
        }

        if (!_acks.Receiver.IsNamed)
        {
            _needsList = false;
            warnOfGuess();
        }

        return null;
    }

    private async Task EndProbeAsync(HubConnection hub, StoredMessage probe, CancellationToken end)
    {
        var isStored = _acks.IsStored(probe.Sequence);
        ((_lastSent, _sentSince), _beforeProbe) = (_beforeProbe, default);
        await _queue.EndProbeAsync(isStored, end);
        hub.Count(storedCount: isStored ? 1 : 0, asideCount: 0);
        if (isStored)
        {
            _refused.NoteStored(probe);
        }
        else
        {
            _refused.NoteRefusedProbe(probe);
        }
    }

    /// <summary>
    /// Removes the messages that the hub has stored ahead of an earlier one, and returns the rest. Once that one follows them there, a search would miss them.
    /// </summary>
    private async Task<StoredMessage[]> RemoveOvertakersAsync(HubConnection hub, StoredMessage[] waiting, CancellationToken end)
    {
        var overtakers = waiting.SkipWhile(message => _acks.IsStored(message.Sequence)).Where(message => _acks.IsStored(message.Sequence)).ToList();
        if (overtakers is [] || !await TrySendMqttCopiesAsync(hub, overtakers, end))
        {
            return waiting;
        }

        await outbox.RemoveAsync(overtakers.Select(static message => message.Sequence), end);
        hub.Count(storedCount: overtakers.Count, asideCount: 0);
        return Array.FindAll(waiting, message => message.Sequence < overtakers[0].Sequence || !_acks.IsStored(message.Sequence));
    }

    private void ShowProgress()
    {
        if (_queue.HasAside && _asideReason is { } reason)
        {
            status.StandQuietly(reason);
        }
        else
        {
            status.Proceed();
        }
    }

    private async Task FinishAsync(HubConnection hub, StoredMessage[] messages, Dictionary<ulong, string> aside, CancellationToken end)
    {
        if (_acks.Listed.Count > 0)
        {
            await _queue.NoteListedAsync(_acks.Listed, _lastList, end);
            _acks.Listed.Clear();
        }

        if (_acks.Receiver is { IsNamed: true, Domain: { } domain } && aside.Count < messages.Length)
        {
            var taken = options.Subjects.Except(_queue.Taken, StringComparer.Ordinal)
                .Where(pattern => Array.Exists(messages, message => !aside.ContainsKey(message.Sequence) && Wildcards.Overlap(pattern, message.Subject)));
            await _queue.NoteTakenAsync(domain, CanAskHub ? [.. taken] : [], end);
        }

        var wasAside = _queue.IsOffering;
        await _queue.FinishAsync(messages, aside, end);
        _unwanted = _unwanted is { } unwanted && _acks.IsStored(unwanted.Sequence) ? null : _unwanted;
        _unlisted = _unlisted is { } unlisted && _acks.IsStored(unlisted.Sequence) && CanAskHub ? null : _unlisted;
        _refused.NoteFinished(messages[^1].Sequence, _queue.HasAside);
        _acks.ForgetBefore(messages[^1].Sequence + 1);
        hub.Count(storedCount: messages.Length - aside.Count, asideCount: wasAside ? 0 : aside.Count);
        foreach (var (sequence, reason) in aside)
        {
            _asideReason = $"message {sequence} of {outbox.Name} is set aside: {reason}";
            if (!wasAside)
            {
                announce(sequence, reason);
            }
        }
    }

    /// <summary>
    /// Looks for all messages that may have been sent, since the hub may have refused one and stored the next. Counts the first ones that it has. Stops after a
    /// second, so that they are removed before the connection breaks again.
    /// </summary>
    private async Task<Outcome> SearchAsync(HubConnection hub, HubSearch search, StoredMessage[] waiting, CancellationToken end)
    {
        var (begun, failure, isOver) = (time.GetTimestamp(), default(IOException), true);
        try
        {
            // They may have been sent under other settings.
            var doubted = waiting.Take(ForwardOptions.MostInFlight).Where(message => message.Sequence > _searchedTo).ToList();
            foreach (var (place, message) in doubted.Index())
            {
                if (!search.Knows(message))
                {
                    await search.PrepareAsync(doubted.Skip(place), end);
                }

                if (await search.HasAsync(message, end))
                {
                    _acks.NoteStored(message.Sequence);
                }
                else if (_sentSince is not null && message.Sequence >= _lastSent)
                {
                    break;
                }

                _searchedTo = message.Sequence;
                if (time.GetElapsedTime(begun) >= LongestSearch && place < doubted.Count - 1)
                {
                    isOver = false;
                    break;
                }
            }
        }
        catch (IOException exception)
        {
            (failure, isOver) = (exception, false);
        }

        var isUnanswered = failure is UnansweredException || (failure is not null && Absence.IsAway(hub, _acks.Receiver));
        if (await Absence.GivesUpAsync(hub, isUnanswered, end) || isOver)
        {
            (_sentSince, _searchedTo, _isSearchDue, _lacksInterest, failure) = (time.GetTimestamp(), 0, false, false, null);
        }

        var count = waiting.TakeWhile(message => _acks.IsStored(message.Sequence)).Count();
        return new Outcome(count, count < waiting.Length && failure is not null ? ExplainDoubt(failure) : null);
    }

    /// <summary>Sends a burst, and finds out what has become of its first messages.</summary>
    private async Task<Outcome> SendAsync(HubConnection hub, HubStreams streams, StoredMessage[] burst, CancellationToken end)
    {
        _sentSince = burst[0].Sequence > _lastSent ? time.GetTimestamp() : _sentSince;
        _acks.ForgetBefore(_queue.IsProbing ? 0 : burst[0].Sequence);
        _acks.Read();
        var (sent, unsent, wantsOthers) = (new List<ulong>(), new Dictionary<ulong, HubRefusal>(), new Lazy<bool>(() => hub.WantsAny(options.Subjects)));
        foreach (var message in burst)
        {
            if (Send(hub, message, wantsOthers) is not { } obstacle)
            {
                sent.Add(message.Sequence);
                continue;
            }

            unsent[message.Sequence] = obstacle;
            if (!SetsAside(obstacle))
            {
                _lacksInterest = !hub.WantsAny([message.Subject]);
                break;
            }
        }

        // The connection may end before any answer.
        (var wasDue, _isSearchDue) = (_isSearchDue, true);
        hub.Flush();
        await AwaitAnswersAsync(hub, sent, end);
        _isSearchDue = (wasDue && !sent.Exists(_acks.IsStored))
            || sent.Exists(sequence => !_acks.IsStored(sequence) && _acks.FindRefusal(sequence) is not { IsInDoubt: false });
        foreach (var message in burst.Where(message => _acks.IsStored(message.Sequence)))
        {
            _refused.NoteStored(message);
        }

        var aside = new Dictionary<ulong, string>();
        foreach (var (place, message) in burst.Index().Where(one => !_acks.IsStored(one.Item.Sequence)))
        {
            var refusal = unsent.GetValueOrDefault(message.Sequence) ?? _acks.FindRefusal(message.Sequence)
                ?? (await MayBeImportedAsync(streams, message, end) ? null : await AskAboutSilenceAsync(streams, message, end));
            if (refusal is null || !(SetsAside(refusal) || (refusal.IsOfStream && !IsStrict && _refused.Judge(message))))
            {
                return new Outcome(place, refusal?.Reason ?? _acks.ExplainSilence(message.Sequence)) { Aside = aside, IsRefused = refusal?.IsOfStream is true };
            }

            aside[message.Sequence] = refusal.Reason;
        }

        return new Outcome(burst.Length, null) { Aside = aside };
    }

    /// <summary>
    /// Whether the stream that has stored a message may be in another account of a hub without a domain, and so be missing from its list. That is assumed once
    /// the hub has had no stream for it for a while, and the list is then given up. It is not assumed if a stream that has acknowledged is gone, or has
    /// had the forwarded subject.
    /// </summary>
    private async Task<bool> MayBeImportedAsync(HubStreams streams, StoredMessage message, CancellationToken end)
    {
        if (_queue.IsProbing || !_acks.IsStoredByUnlisted(message.Sequence) || IsTaken(message)
            || await streams.TakeAnyAsync([message.Subject], end) is not false
            || (_queue.Listed is not [] && !await streams.IncludeAsync(_queue.Listed, end)))
        {
            return false;
        }

        _unlisted ??= (message.Sequence, time.GetTimestamp());
        if (_queue.HasGivenUpList || time.GetElapsedTime(_unlisted.Value.Since) >= UnwantedTime)
        {
            await _queue.GiveUpListAsync(end);
            (_acks.Receiver, _needsList) = (_acks.Receiver with { Listed = null }, false);
        }

        return true;
    }

    /// <summary>
    /// Takes a message that the receiver has not answered as refused, if the hub says that it has no stream for it. Null otherwise: the message may be stored,
    /// so it must not be set aside and sent again much later. A probe is given up if the hub cannot be asked, or it would hold up the messages before it.
    /// </summary>
    private async Task<HubRefusal?> AskAboutSilenceAsync(HubStreams streams, StoredMessage message, CancellationToken end) =>
        CanAskHub && await streams.TakeAnyAsync([message.Subject], end) is false && await streams.TakeAnyAsync(options.Subjects, end) is { } takesOthers
            ? new HubRefusal(_acks.ExplainSilence(message.Sequence), StaysUnwanted(message, takesOthers))
            : _queue.IsProbing && (!CanAskHub || streams.IsForbidden) ? new HubRefusal(_acks.ExplainSilence(message.Sequence), IsLasting: false)
            : null;

    /// <summary>A message that is offered again has lost its place already. A refused probe goes back to its own.</summary>
    private bool SetsAside(HubRefusal refusal) => _queue.IsProbing ? !refusal.IsInDoubt : _queue.IsOffering || (refusal.IsLasting && !IsStrict);

    /// <summary>Queues a message unless the hub has it, and returns why it cannot.</summary>
    private HubRefusal? Send(HubConnection hub, StoredMessage message, Lazy<bool> wantsOthers)
    {
        _lastSent = Math.Max(_lastSent, message.Sequence);
        var obstacle = _acks.IsStored(message.Sequence) ? HubObstacle.None : hub.Send(new PublishedMessage
        {
            Subject = message.EncodeSubject(),
            ReplyTo = _acks.Expect(message.Sequence, message.Subject, !_acks.Receiver.IsNamed && IsTaken(message) ? _queue.Listed : null),
            Headers = ForwardedId.Add(outbox.Created, message),
            Payload = message.Payload,
        });
        return obstacle switch
        {
            HubObstacle.None => null,
            HubObstacle.NoHeaders => new("the hub takes no headers", IsLasting: false),
            HubObstacle.TooLarge => new("it is larger than the hub's max_payload", IsLasting: true),
            HubObstacle.LongSubject => new("its subject is too long for a leaf connection", IsLasting: true),
            HubObstacle.Congested => new("the connection is congested", IsLasting: false),
            _ => new("the hub has no stream for its subject, or does not permit it", StaysUnwanted(message, wantsOthers.Value)),
        };
    }

    /// <summary>
    /// Sends the copies from which the hub's MQTT sessions get messages of QoS 1 and 2, if it wants them; false if it may not have read them. They follow the
    /// acks, so that a message that the hub goes on refusing is not copied with each try.
    /// </summary>
    private async Task<bool> TrySendMqttCopiesAsync(HubConnection hub, IEnumerable<StoredMessage> stored, CancellationToken end)
    {
        var obstacles = new HashSet<HubObstacle>();
        foreach (var message in stored)
        {
            // Sessions take a republished message as it comes.
            if (HeaderBlock.Find(message.Headers, MqttQosHeader.Name) is [(byte)'1' or (byte)'2']
                && HeaderBlock.Find(message.Headers, "Nats-Stream"u8).IsEmpty)
            {
                byte[] subject = [.. SubjectRules.MqttCopyPrefix, .. message.EncodeSubject()];
                var headers = ForwardedId.AddToCopy(outbox.Created, message);
                obstacles.Add(hub.Send(new PublishedMessage { Subject = subject, Headers = headers, Payload = message.Payload }));
            }
        }

        if (obstacles.Contains(HubObstacle.None))
        {
            hub.Flush();
            await hub.SettleAsync().WaitAsync(end);
        }

        // A connection that has ended has no interests, so it looks like a hub that wants no copies.
        return obstacles.Count == 0 || (hub.IsOurs && !obstacles.Contains(HubObstacle.Congested));
    }

    /// <summary>If the hub takes none of the forwarded subjects, no message could pass in place of this one, so all keep their order.</summary>
    private bool StaysUnwanted(StoredMessage message, bool wantsOthers)
    {
        _unwanted = wantsOthers ? _unwanted ?? (message.Sequence, time.GetTimestamp()) : null;
        return _unwanted is { } first && time.GetElapsedTime(first.Since) >= UnwantedTime;
    }

    /// <summary>Waits until all messages are stored, or no further answer comes.</summary>
    private async Task AwaitAnswersAsync(HubConnection hub, List<ulong> sent, CancellationToken end)
    {
        for (var stored = 0; stored < sent.Count;)
        {
            if (_acks.IsStored(sent[stored]))
            {
                stored++;
                continue;
            }

            // A refusal may come from another leaf, before the hub's own answer.
            var limit = _acks.FindRefusal(sent[stored]) is { IsLasting: false } ? Pause : AckWait;
            if (!await _acks.ReadAsync(limit, end))
            {
                // The connection may be slow, so wait again once the hub has read all messages.
                await hub.SettleAsync().WaitAsync(end);
                if (!await _acks.ReadAsync(limit, end))
                {
                    _acks.Conclude(hub.IsOurs ? sent : []);
                    return;
                }
            }
        }
    }

    /// <summary>The fate of the first messages that were read.</summary>
    /// <param name="Count">So many are stored or set aside.</param>
    /// <param name="Problem">Why the next one waits; null if it has not been tried.</param>
    private sealed record Outcome(int Count, string? Problem)
    {
        /// <summary>The reasons of those that are set aside, by their sequences.</summary>
        public Dictionary<ulong, string> Aside { get; init; } = [];

        /// <summary>Whether a stream has refused the next one.</summary>
        public bool IsRefused { get; init; }
    }
}
