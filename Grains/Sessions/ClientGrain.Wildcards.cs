using System.Runtime.ExceptionServices;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Leaders;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;
using Orleans.Storage;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Wildcard subscriptions. The session subscribes on each matching channel, including channels created later. A channel recognises a repeated request by its
/// ack secret, so any step that may not have completed is simply repeated.
/// </summary>
public sealed partial class ClientGrain
{
    /// <summary>Limits wildcard subscriptions per session, since the whole session is written with each change.</summary>
    private const int MaxWildcards = 100;

    /// <summary>Members, by ack secret, whose client does not know yet that it is subscribed. They start by themselves after ten seconds.</summary>
    private readonly Dictionary<ulong, List<SubscribeResult>> _untold = [];

    /// <summary>The channels that each subscription has met, by ack secret.</summary>
    private readonly Dictionary<ulong, MetChannels> _met = [];

    /// <summary>Subscriptions that ended while they were joining channels, and may still have members on some.</summary>
    private readonly List<WildcardSubscription> _abandoned = [];

    /// <summary>Subscriptions whose end has failed and was completed later, for a client that repeats its request.</summary>
    private readonly List<WildcardSubscription> _left = [];

    /// <summary>Cancelled when this activation ends. From then on Orleans throws at each use of its state.</summary>
    private readonly CancellationTokenSource _deactivated = new();

    /// <summary>Completed to wake the follow loop when there is something to clean up, although no channel was created.</summary>
    private TaskCompletionSource _unsettled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isFollowing;

    public async Task<SubscribeResult> SubscribeAsync(string pattern, SubscribeRequest request, TimeSpan? timeLeft = null)
    {
        var arrived = time.GetTimestamp();
        await _changing.WaitAsync();
        try
        {
            if (!State.IsOpen || _isEnding || request.Session.Value != State.Epoch)
            {
                return SubscribeResult.Refused(Refusals.UnknownClient);
            }

            // This may be a retry of a request whose answer was lost with a silo.
            var isRepeat = State.Wildcards.ContainsKey(request.AckSecret);
            if (!isRepeat && IsLate())
            {
                throw RequestDeadline.Expired();
            }

            var error = isRepeat ? null : await RememberAsync(new() { Pattern = pattern, Request = request });
            if (error is null)
            {
                FollowChannels();
                _untold.TryAdd(request.AckSecret, []);
                try
                {
                    error = await BeginAsync(State.Wildcards[request.AckSecret], IsLate);
                }
                catch (Exception)
                {
                    // The client is refused, but the subscription may already be on some channels and needs cleaning up.
                    _unsettled.TrySetResult();
                    throw;
                }
            }

            return error is null
                ? new SubscribeResult { AckInbox = AckInbox.OfWildcard(request.AckSecret).ToString() }
                : SubscribeResult.Refused(error);
        }
        finally
        {
            _changing.Release();
        }

        bool IsLate() => time.GetElapsedTime(arrived) >= timeLeft;
    }

    public async Task StartAsync(ulong ackSecret)
    {
        if (_untold.Remove(ackSecret, out var members))
        {
            await Task.WhenAll(members.Select(channels.StartAsync));
        }
    }

    public async Task<string?> UnsubscribeAsync(UnsubscribeRequest request)
    {
        await _changing.WaitAsync();
        try
        {
            if (!State.IsOpen)
            {
                return Refusals.UnknownClient;
            }

            if (State.Wildcards.Values.FirstOrDefault(IsMeant) is not { } wildcard)
            {
                return _left.RemoveAll(IsMeant) > 0 ? null : Refusals.InvalidSubscription;
            }

            if (wildcard is { IsQueueGroup: true, DurableKey: not null })
            {
                // Stored first, or members that leave at the same time would each leave the durable's row to the other.
                wildcard = wildcard with { Leaving = request.Remove ? WildcardLeaving.Unsubscribes : WildcardLeaving.Closes };
                State.Wildcards[wildcard.Request.AckSecret] = wildcard;
                _isUnsaved = true;
            }

            try
            {
                await EndAskedAsync(wildcard, request.Remove);
                return null;
            }
            catch (Exception) when (wildcard.Leaving is not null && !_deactivated.IsCancellationRequested)
            {
                // The other members count on its end, so that does not wait for the client.
                FollowChannels();
                _unsettled.TrySetResult();
                throw;
            }
        }
        finally
        {
            _changing.Release();
        }

        bool IsMeant(WildcardSubscription known) => known.Request.Inbox == request.Inbox || known.AckInbox.ToString() == request.Inbox;
    }

    /// <summary>Ends a subscription at its client's request.</summary>
    private async Task EndAskedAsync(WildcardSubscription wildcard, bool remove)
    {
        try
        {
            await SaveAsync();
            await LeaveAsync(wildcard, remove, endsRow: remove);
        }
        catch (Exception) when (!_deactivated.IsCancellationRequested)
        {
            // The store may still have it, so the next try must find it too.
            _isUnsaved |= State.Wildcards.TryAdd(wildcard.Request.AckSecret, wildcard);
            throw;
        }
    }

    /// <summary>Adds a subscription to the session; null, or the error text for the client.</summary>
    private async Task<string?> RememberAsync(WildcardSubscription wildcard)
    {
        if (SubscriptionChanges.HasInvalidName(wildcard.Request))
        {
            return Refusals.DurableQueueName;
        }

        if (!await TryReplaceAsync(wildcard))
        {
            return Refusals.DuplicateDurable;
        }

        if (State.Wildcards.Count >= MaxWildcards)
        {
            return Refusals.TooManySubscriptions;
        }

        // A resumed durable keeps the channels that it had, even beyond the limit.
        var matches = await channels.MatchAsync(wildcard.Pattern);
        var begunAt = wildcard.DurableKey is { } known ? await durables.ResumeAsync(known) : null;
        if (begunAt is null && matches.Excess > 0)
        {
            return Refusals.TooManyChannels;
        }

        var stored = wildcard with { BegunAt = begunAt ?? matches.Newest.Value, MetTo = matches.Newest.Value, Met = matches.Channels.Count };
        State.Wildcards.Add(wildcard.Request.AckSecret, stored);
        _met[wildcard.Request.AckSecret] = new MetChannels(stored, matches);
        await SaveAsync(hasChanged: true);
        return null;
    }

    /// <summary>
    /// Makes room for a durable; false if one of the same name is in the way. The old one is closed if durables may be replaced, or if it never began because
    /// its client was refused.
    /// </summary>
    private async Task<bool> TryReplaceAsync(WildcardSubscription wildcard)
    {
        var same = State.Wildcards.Values.FirstOrDefault(known => known.DurableKey is { } durable && durable == wildcard.DurableKey);
        if (same is null || same.IsQueueGroup)
        {
            return true;
        }

        if (same.JoinedTo is not null && !options.ReplaceDurable)
        {
            return false;
        }

        await LeaveAsync(same, remove: false);
        return true;
    }

    /// <summary>
    /// Subscribes on all existing channels that match, or on none if one of them refuses; null, or the error text for the client. Work queues do not count the
    /// subscription until it is noted as begun, and a new durable gets its row only after that, when no failure undoes it on its channels any more.
    /// </summary>
    private async Task<string?> BeginAsync(WildcardSubscription wildcard, Func<bool> isLate)
    {
        var matches = await MatchAsync(wildcard);
        var joined = await MeetAsync(wildcard, matches) is { } successor
            ? new Joined(matches, [(successor, Refusals.UnknownChannel)])
            : await JoinAsync(wildcard, matches);
        var error = joined.Refusals.Count == 0 ? null : joined.Refusals[0].Error;
        var newDurable = IsWanted() && wildcard.DurableKey is { } durable && await durables.ResumeAsync(durable) is null ? durable : null;
        if (newDurable is not null && !await durables.TryMakeRoomAsync())
        {
            error = Refusals.TooManySubscriptions;
        }

        if (IsWanted())
        {
            await NoteAsync(wildcard, joined);
        }

        if (IsWanted() && newDurable is not null)
        {
            await durables.BeginAsync(newDurable, wildcard.BegunAt);
        }

        if (IsWanted())
        {
            return null;
        }

        await LeaveAsync(wildcard, remove: false, endsRow: newDurable is not null);
        return error ?? throw RequestDeadline.Expired();

        bool IsWanted() => error is null && !isLate();
    }

    /// <summary>The matching channels that the subscription has not joined yet.</summary>
    private Task<WildcardChannels.Matches> MatchAsync(WildcardSubscription wildcard) =>
        channels.MatchAsync(wildcard.Pattern, new GroupId(wildcard.JoinedTo ?? 0));

    /// <summary>Under the lock: stores that a subscription is about to join channels, or returns one of them that it must not join.</summary>
    private async Task<string?> MeetAsync(WildcardSubscription wildcard, WildcardChannels.Matches matches)
    {
        var secret = wildcard.Request.AckSecret;
        if (!State.Wildcards.TryGetValue(secret, out var stored))
        {
            return null;
        }

        var met = _met[secret] = _met.GetValueOrDefault(secret) ?? new MetChannels(stored, await channels.MatchAsync(stored.Pattern));
        if (met.FindSuccessor(stored, matches) is { } successor)
        {
            return successor;
        }

        var counted = met.Add(stored, matches);
        State.Wildcards[secret] = counted ?? stored;
        await SaveAsync(hasChanged: counted is not null);
        return null;
    }

    /// <summary>Subscribes on channels. Takes as long as the slowest.</summary>
    private async Task<Joined> JoinAsync(WildcardSubscription wildcard, WildcardChannels.Matches matches)
    {
        foreach (var (_, channel) in matches.Channels.TakeLast(matches.Excess))
        {
            LogRefused(Id, wildcard.Pattern, channel, Refusals.TooManyChannels);
        }

        var answers = await Task.WhenAll(matches.Channels.SkipLast(matches.Excess).Select(async channel =>
            (channel.Value, Error: await JoinAsync(wildcard.RequestFor(channel.Key), channel.Value, channel.Key))));
        return new Joined(matches, [.. answers.Where(static answer => answer.Error is not null).Select(static answer => (answer.Value, answer.Error!))]);
    }

    /// <summary>Records up to which group a subscription has joined channels.</summary>
    private async Task NoteAsync(WildcardSubscription wildcard, Joined joined)
    {
        State.Wildcards[wildcard.Request.AckSecret] = State.Wildcards[wildcard.Request.AckSecret] with { JoinedTo = joined.Matches.Newest.Value };
        await SaveAsync(hasChanged: joined.Matches.Channels.Count > 0 || wildcard.JoinedTo is null);
    }

    /// <summary>Subscribes on one channel, unless that is deleted by now; null, or the channel's refusal.</summary>
    private async Task<string?> JoinAsync(SubscribeRequest request, string channel, GroupId group)
    {
        await TellEarlierEndAsync(channel);
        var member = await channels.SubscribeAsync(channel, group, request);
        if (member.Error is null)
        {
            if (_untold.TryGetValue(request.AckSecret, out var untold))
            {
                untold.Add(member);
            }
            else
            {
                await channels.StartAsync(member);
            }
        }

        return member.Error == Refusals.UnknownChannel ? null : member.Error;
    }

    /// <summary>Ends a subscription. The row of its durable goes first: left behind by a failure, it would hold up every new work queue for good.</summary>
    private async Task LeaveAsync(WildcardSubscription wildcard, bool remove, bool endsRow = false)
    {
        if (endsRow)
        {
            await durables.EndAsync(wildcard);
        }

        await LeaveChannelsAsync(wildcard, remove);
        if (endsRow && wildcard.IsQueueGroup)
        {
            // Other members may have closed meanwhile, so that this one was the last on the channels.
            await durables.EndAsync(wildcard);
        }

        _untold.Remove(wildcard.Request.AckSecret);
        _met.Remove(wildcard.Request.AckSecret);
        State.Wildcards.Remove(wildcard.Request.AckSecret);
        await SaveAsync(hasChanged: true);
    }

    /// <summary>
    /// Ends a subscription on every matching channel. One that never began takes the durables with it that it has created. Refusals from channels that it never
    /// joined are ignored.
    /// </summary>
    private async Task LeaveChannelsAsync(WildcardSubscription wildcard, bool remove)
    {
        var request = new UnsubscribeRequest { Client = Id, Inbox = wildcard.AckInbox.ToString(), Remove = remove, Undoes = wildcard.JoinedTo is null };
        await Task.WhenAll((await channels.ListJoinedAsync(wildcard.Pattern)).Select(channel => channels.UnsubscribeAsync(channel, request)));
    }

    /// <summary>Every channel on which the session may have subscriptions.</summary>
    private async Task<IEnumerable<string>> ListChannelsAsync()
    {
        var names = State.Channels.ToHashSet(StringComparer.Ordinal);
        foreach (var wildcard in State.Wildcards.Values.ToList())
        {
            names.UnionWith(await channels.ListJoinedAsync(wildcard.Pattern));
        }

        return names;
    }

    private void FollowChannels()
    {
        if (!_isFollowing && State.Wildcards.Count > 0)
        {
            _isFollowing = true;
            _ = FollowChannelsAsync();
        }
    }

    /// <summary>Joins channels as they are created, for as long as the session has a wildcard subscription.</summary>
    private async Task FollowChannelsAsync()
    {
        var stopping = _deactivated.Token;
        var (known, pauses) = (default(GroupId), CallTimes.Of(time).JobPauses());
        while (!stopping.IsCancellationRequested && (State.Wildcards.Count > 0 || _abandoned.Count > 0))
        {
            try
            {
                var arrival = channels.WaitForNewAsync(known, stopping);
                if (await Task.WhenAny(arrival, _unsettled.Task) == arrival)
                {
                    known = await arrival;
                }
                else
                {
                    _unsettled = new(TaskCreationOptions.RunContinuationsAsynchronously);
                }

                await JoinArrivalsAsync();
                pauses.Reset();
            }
            catch (Exception) when (stopping.IsCancellationRequested)
            {
                // The session's next activation continues this work.
            }
            catch (InconsistentStateException)
            {
                // Another activation already owns the session.
                DeactivateOnIdle();
                break;
            }
            catch (Exception exception)
            {
                LogNotJoined(exception, Id);
                known = default;
                await Task.Delay(pauses.Next(), time, CancellationToken.None);
            }
        }

        _isFollowing = false;
        if (!stopping.IsCancellationRequested)
        {
            Rest();
        }
    }

    /// <summary>
    /// Joins new channels for each subscription in turn. One that cannot join a channel, which may have no leader for a long time, must not hold up the others.
    /// </summary>
    private async Task JoinArrivalsAsync()
    {
        Exception? failure = null;
        foreach (var secret in State.Wildcards.Keys.ToList())
        {
            try
            {
                await JoinArrivalsAsync(secret);
            }
            catch (Exception exception)
            {
                failure = exception;
            }
        }

        while (_abandoned.Count > 0)
        {
            await LeaveChannelsAsync(_abandoned[0], remove: false);
            _abandoned.RemoveAt(0);
        }

        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    private async Task JoinArrivalsAsync(ulong secret)
    {
        if (await FindBegunAsync(secret) is not { } wildcard)
        {
            return;
        }

        var matches = await MatchAsync(wildcard);
        if (await MeetArrivalsAsync(wildcard, matches) is { } successor)
        {
            // Only a new subscription has a new ack inbox, and only the end of its session makes a client ask for one.
            LogSuccessor(Id, wildcard.Pattern, successor);
            await CloseAsync(wildcard.Request.Session);
            return;
        }

        if (!State.Wildcards.ContainsKey(secret))
        {
            // It has ended meanwhile, so the channels have not been checked.
            return;
        }

        try
        {
            // No lock is held, so the client may do other things meanwhile.
            var joined = await JoinAsync(wildcard, matches);
            foreach (var (channel, error) in joined.Refusals)
            {
                LogRefused(Id, wildcard.Pattern, channel, error);
            }

            await SettleAsync(wildcard, joined);
        }
        finally
        {
            if (!State.Wildcards.ContainsKey(secret))
            {
                _abandoned.Add(wildcard);
            }
        }
    }

    /// <summary>Finds a subscription that has begun, and ends one that never did or is leaving; null if the subscription is gone.</summary>
    private async Task<WildcardSubscription?> FindBegunAsync(ulong secret)
    {
        await _changing.WaitAsync();
        try
        {
            if (!State.Wildcards.TryGetValue(secret, out var wildcard) || wildcard is { JoinedTo: not null, Leaving: null })
            {
                return wildcard;
            }

            if (wildcard.Leaving is { } leaving)
            {
                await EndAskedAsync(wildcard, remove: leaving == WildcardLeaving.Unsubscribes);
                _left.Add(wildcard);
                return null;
            }

            // Subscribing failed halfway, and the client was refused. If the request comes again, it starts from scratch.
            await LeaveAsync(wildcard, remove: false);
            return null;
        }
        finally
        {
            _changing.Release();
        }
    }

    private async Task<string?> MeetArrivalsAsync(WildcardSubscription wildcard, WildcardChannels.Matches matches)
    {
        await _changing.WaitAsync();
        try
        {
            return await MeetAsync(wildcard, matches);
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Records that new channels were joined, unless the subscription has ended meanwhile.</summary>
    private async Task SettleAsync(WildcardSubscription wildcard, Joined joined)
    {
        await _changing.WaitAsync();
        try
        {
            if (State.Wildcards.ContainsKey(wildcard.Request.AckSecret))
            {
                await NoteAsync(wildcard, joined);
            }
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Result of joining new channels.</summary>
    /// <param name="Matches">The channels that matched.</param>
    /// <param name="Refusals">The channels that refused, and why.</param>
    private sealed record Joined(WildcardChannels.Matches Matches, IReadOnlyList<(string Channel, string Error)> Refusals);

    [LoggerMessage(2111, LogLevel.Warning, "[Client:{Client}] Wildcard subscription failed to join new channels, retrying")]
    private partial void LogNotJoined(Exception exception, ClientId client);

    [LoggerMessage(2112, LogLevel.Warning, "[Client:{Client}] Wildcard subscription to {Pattern} leaves out channel {Channel}: {Reason}")]
    private partial void LogRefused(ClientId client, string pattern, string channel, string reason);

    [LoggerMessage(2116, LogLevel.Warning,
        "[Client:{Client}] Closing it, so that it subscribes to {Pattern} again: its late acks for a deleted channel could count for the new {Channel}")]
    private partial void LogSuccessor(ClientId client, string pattern, string channel);
}
