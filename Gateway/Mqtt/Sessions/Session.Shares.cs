using System.Globalization;
using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Sends the messages that shared subscriptions deal to the session. One of QoS 1 stays the shared subscription's until the client acknowledges it, and is
/// not saved with the session. One of QoS 2 must not go to a second client, so the shared subscription first notes who has it. It then moves into the inbox
/// of a lasting session. Any other session would take its inbox with it, so it sends the message directly, and gives it back if it has not.
/// </summary>
internal sealed partial class Session
{
    /// <summary>The memberships by their filters.</summary>
    private readonly Dictionary<string, ShareMember> _memberships = new(StringComparer.Ordinal);

    /// <summary>The shared filters that have changed since the memberships last followed them, each with its subscription; null for none.</summary>
    private readonly Dictionary<string, SessionSubscription?> _changedShares = new(StringComparer.Ordinal);

    /// <summary>With those that have unsubscribed and still have messages. The first that has unread messages is read next.</summary>
    private readonly List<ShareMember> _members = [];

    /// <summary>The copies in the inbox that this connection has made and not yet completed, by their sequences. Each still takes its member's room.</summary>
    private readonly Dictionary<ulong, ShareMember> _moved = [];

    /// <summary>How far the log is to be read before messages move into the inbox; null if none wait for that.</summary>
    private ulong? _movesAfter;

    /// <summary>Whether a shared subscription has filled the queue last, so that it is the log's turn.</summary>
    private bool _hasReadShare;

    /// <summary>
    /// Joins the shared subscriptions that are new, and leaves those that have ended. The session must be saved first: the sweeper takes out a member whose
    /// stored session lacks the subscription.
    /// </summary>
    /// <param name="shares">The shared subscriptions of the account.</param>
    /// <param name="isResumed">Whether the subscriptions are those of an earlier connection.</param>
    /// <param name="maxMembers">The number of members at which a shared subscription is full.</param>
    /// <returns>The filters of the shared subscriptions that were full.</returns>
    public async Task<List<string>> UpdateSharesAsync(SharedSubscriptions shares, bool isResumed, int maxMembers)
    {
        List<ShareMember> changed = [];
        lock (_gate)
        {
            foreach (var (filter, subscription) in _changedShares)
            {
                if (subscription is null && _memberships.Remove(filter, out var ended))
                {
                    ended.Unsubscribe();
                    changed.Add(ended);
                }

                if (subscription is null || _isEnded)
                {
                    continue;
                }

                if (_memberships.TryGetValue(filter, out var member))
                {
                    (member.Subscription, member.Rights) = (subscription, DescribeRights(subscription));
                    continue;
                }

                var entry = new MemberRecord { Id = Chance.Random.NextInt64(), Session = Key, Epoch = _epoch, Server = shares.Server, Window = _window };
                var rights = DescribeRights(subscription);
                _memberships[filter] = member = shares.Add(filter, share => new(share, entry, isResumed, _wake.Set, Expel)
                {
                    Subscription = subscription,
                    Rights = rights,
                    MaxMembers = maxMembers,
                    IsBusy = IsBusy,
                });
                _members.Add(member);
                changed.Add(member);
            }

            _changedShares.Clear();
        }

        await Task.WhenAll(changed.Select(static member => member.Share.SaveAsync()));
        var full = changed.FindAll(static member => member.IsRefused).ConvertAll(static member => member.Subscription.Record.Filter);
        lock (_gate)
        {
            full.ForEach(filter => _memberships.Remove(filter));
            _members.RemoveAll(static member => member.IsOver);
        }

        return full;
    }

    /// <summary>Gives back the messages that the client has not acknowledged. Called after <see cref="StopAsync"/>.</summary>
    public Task LeaveSharesAsync()
    {
        ShareMember[] members;
        bool isLasting;
        lock (_gate)
        {
            (members, isLasting) = ([.. _members], _record.Expiry > 0);
            foreach (var delivery in _inFlight.Values.Where(static one => one is { IsSent: true, Record.Qos: 2 }))
            {
                delivery.Member?.Complete(delivery.Record.Sequence);
            }
        }

        Array.ForEach(members, member => member.Leave(stays: isLasting && member.Subscription.Record.ReadsLog));
        return Task.WhenAll(members.Select(static member => member.Share.SaveAsync()));
    }

    /// <summary>Under the lock: notes what has become of a shared filter. One that comes and goes without a membership leaves nothing.</summary>
    private void NoteShare(string filter, SessionSubscription? current)
    {
        var wanted = current is { IsHidden: false } ? current : null;
        if (wanted is null && !_memberships.ContainsKey(filter))
        {
            _changedShares.Remove(filter);
        }
        else
        {
            _changedShares[filter] = wanted;
        }
    }

    private void Expel() => _ = Task.Run(async () => _fail(await ExplainLossAsync(isOfShare: true)));

    /// <summary>Under the lock.</summary>
    private MemberRights DescribeRights(SessionSubscription subscription)
    {
        var (patterns, group) = subscription.Filter;
        string[] barred = [.. ListBarred(Right.Deny), .. subscription.IsParentDenied ? patterns[1..] : []];
        var isNew = subscription is { IsParentDenied: true, Record.HasHadParent: true } || ListBarred(Right.Deny.Except(_denied, StringComparer.Ordinal)).Any();
        return new MemberRights(DeniedChecksum, barred, isNew);

        // A second word names the queue groups for which an entry holds.
        IEnumerable<string> ListBarred(IEnumerable<string> deny) => deny
            .Select(SubjectPermissions.WordsOf)
            .Where(words => words is [_] || (words is [_, var name] && (name == group || Wildcards.Covers(name, group))))
            .SelectMany(words => patterns.Select(pattern => Wildcards.Intersect(words[0], pattern))).OfType<string>();
    }

    /// <inheritdoc cref="MemberRecord.IsBusy"/>
    private bool IsBusy(ShareMember member)
    {
        lock (_gate)
        {
            return _openCount >= _window && _inFlight.Values.Any(one => one.IsOpen && !IsOwn(one));
        }

        bool IsOwn(Delivery one) => one.Member == member ? member.Holds(one.Record.Sequence)
            : !one.Record.IsRetained && _moved.GetValueOrDefault(one.Record.Sequence) == member;
    }

    /// <summary>Under the lock.</summary>
    private void EndMove(ulong copy)
    {
        if (_moved.Remove(copy, out var member))
        {
            member.CountMoved(-1);
        }
    }

    /// <summary>Frees the room of copies that the session has read past without a delivery, as of one that is denied or gone.</summary>
    private void ForgetPassedMoves()
    {
        lock (_gate)
        {
            if (_moved.Count > 0 && _queue.Count == 0)
            {
                Advance();
                var open = _inFlight.Values.Where(static one => one is { IsOpen: true, Record.IsRetained: false }).Select(static one => one.Record.Sequence);
                _moved.Keys.Where(copy => copy <= _read).Except(open).ToList().ForEach(EndMove);
            }
        }
    }

    /// <summary>
    /// Under the lock: whether a member's messages would wait in the inbox behind a backlog. No other member could get them there, so they stay with the
    /// shared subscription until that is sent. Messages that come meanwhile do not hold them up.
    /// </summary>
    private bool WaitsForBacklog(ShareMember member) =>
        _isBehind && IsPersistent && member.Subscription.Record.Qos == 2 && _read < (_movesAfter ??= _stores.Log.Position);

    /// <summary>Under the lock: the member whose messages fill the queue next; null if none has any, or it is the log's turn.</summary>
    private ShareMember? TakeShareTurn()
    {
        var isLogsTurn = _hasReadShare && _isBehind;
        var member = isLogsTurn || _pauseCount > 0 || _openCount >= _window ? null : _members.Find(one => one.HasUnread && !WaitsForBacklog(one));
        _hasReadShare = member is not null;
        if (member is not null)
        {
            _members.Remove(member);
            _members.Add(member);
        }

        return member;
    }

    private async Task<bool> ReadShareAsync(ShareMember member)
    {
        var messages = await member.ReadAsync(Math.Max(1, _window - Volatile.Read(ref _openCount)));
        var (subscription, wanted, begun) = (member.Subscription, new List<Waiting>(), new List<(Waiting Waiting, InboxRecord Inbox)>());
        var (record, shareName) = (subscription.Record, Encoding.UTF8.GetBytes(subscription.Filter.Group!));
        int[] identifiers = record.Identifier == 0 ? [] : [record.Identifier];
        foreach (var message in Volatile.Read(ref _isEnded) ? [] : messages)
        {
            var (subject, permissions) = (message.EncodeSubject(), _output.Connection.Permissions);
            var waiting = new Waiting(message, subject)
            {
                Qos = Math.Min(record.Qos, MqttHeaders.ReadSentQos(message.Headers)),
                ShowsRetain = record.RetainAsPublished && MqttRetainHeader.IsSet(message.Headers),
                Identifiers = identifiers,
                Member = member,
            };
            if (member.Share.FindInbox(message.Sequence) is { } other)
            {
                begun.Add((waiting, other));
            }
            else if (!subscription.Matches(subject)
                || !MayReceive(permissions, new PublishedMessage { Subject = subject, Headers = message.Headers }, shareName))
            {
                member.Refuse(message.Sequence, isForNow: NoteDenial(subject, permissions));
            }
            else
            {
                wanted.Add(waiting);
            }
        }

        var (once, inbox) = (wanted.FindAll(static waiting => waiting.Qos == 2), IsPersistent ? new InboxRecord(Key, record) : null);
        if (once.Count > 0 && !await member.TryBeginSendingAsync(once.ConvertAll(static waiting => waiting.Message.Sequence), inbox))
        {
            return true;
        }

        if (inbox is not null)
        {
            wanted.RemoveAll(static waiting => waiting.Qos == 2);
            begun.AddRange(once.Select(waiting => (waiting, inbox)));
        }

        var unmoved = await Task.WhenAll(begun.Select(move => MoveToInboxAsync(move.Waiting, move.Inbox)));
        lock (_gate)
        {
            wanted.Concat(unmoved.OfType<Waiting>()).OrderBy(static waiting => waiting.Message.Sequence).ToList().ForEach(Enqueue);
            if (begun.Count > 0)
            {
                // The inbox is read before more is moved into it, which no other member could get any more.
                Advance();
                (_isBehind, _movesAfter) = (true, null);
            }
        }

        return true;
    }

    /// <summary>The id is the same for every member, so the log stores one copy, however many tries are on their way.</summary>
    /// <returns>The message, if this session is to send it instead.</returns>
    private async Task<Waiting?> MoveToInboxAsync(Waiting waiting, InboxRecord inbox)
    {
        var (member, message) = (waiting.Member!, waiting.Message);
        var published = new PublishedMessage { Subject = waiting.Subject, Headers = MessageLog.WithoutTtl(message.Headers) };
        var headers = AccountStores.InboxHeaders(published, inbox.Subscription);
        if (MqttHeaders.ReadNumber(headers, MqttHeaders.Expiry) is { } life && AgeOf(message) is > 0 and var age)
        {
            if (age >= life)
            {
                member.Complete(message.Sequence);
                return null;
            }

            var left = string.Create(CultureInfo.InvariantCulture, $"Nmqtt-Expiry: {life - age}\r\n");
            headers = HeaderBlock.Rewrite(headers, left, "Nmqtt-Expiry:", HeldHeader.Start);
        }

        try
        {
            var id = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{member.Share.Key}:{message.Sequence}:{message.Timestamp}"));
            var copy = await _stores.Log.Stream.WriteAsync(SessionSubscription.InboxSubjectOf(inbox.Session), headers, message.Payload, id);
            lock (_gate)
            {
                if (inbox.Session == Key && copy is { } sequence && _moved.TryAdd(sequence, member))
                {
                    member.CountMoved(1);
                }
            }

            member.Complete(message.Sequence);
            return null;
        }
        catch (MqttException exception) when (exception.LacksRoom)
        {
            // QoS 1 needs no copy. Otherwise a log that is full of the messages of a shared subscription could never be emptied.
            return waiting with { Qos = Math.Min(waiting.Qos, (byte)1) };
        }
    }
}
