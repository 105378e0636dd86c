using System.Buffers.Binary;
using System.Text;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Gateway.Stan.Wire;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Answers subscribe, unsubscribe and subscription close. <paramref name="adopted"/> maps ack inboxes that another server gave out to their equivalents here.
/// Requests for a channel outside <paramref name="partition"/> go unanswered, since another server owns the channel. With <paramref name="acks"/> clients get
/// their ack inboxes behind that prefix. The channel's grain handles a subscription to one channel; the client's grain handles a wildcard subscription, if
/// <paramref name="takesWildcards"/> allows it.
/// </summary>
internal sealed class SubscriptionRequests(
    StanSubjects subjects, SessionCache sessions, IGrainFactory grains, IReadOnlyDictionary<string, AckInbox> adopted, TimeProvider time, Partition? partition,
    AckPrefix? acks, bool takesWildcards)
{
    /// <summary>The prefix for clients beyond a leaf connection, which hears of no single ack inboxes; null if all clients have one, or none.</summary>
    public AckPrefix? LeafAcks { get; init; }

    /// <summary>The prefix that names the cluster. A client may have got it before the configuration changed.</summary>
    public required AckPrefix ClusterAcks { get; init; }

    /// <summary>The prefix that a client may have got before partitioning was turned on or off.</summary>
    public AckPrefix? FormerAcks { get; init; }

    /// <summary>Requests for a channel that is left to another server go unanswered too.</summary>
    public OtherClaims? Claims { get; init; }

    public required UnansweredSubscribes Unanswered { get; init; }

    /// <summary>
    /// The protocol cannot say that a channel is empty. Bayou's own client asks by closing this inbox, which nats-streaming-server refuses as unknown.
    /// </summary>
    private const string EmptyQuestion = "_BAYOU.is_empty";

    public async Task SubscribeAsync(StreamingRequest request)
    {
        if (!SessionRequests.TryParse(SubscriptionRequest.Parser, request.Payload, out var subscribe))
        {
            Refuse(request, StanErrors.InvalidSubscribe);
            return;
        }

        if (Validate(request, subscribe) is { } error)
        {
            Refuse(request, error);
            return;
        }

        if (IsForeign(subscribe.Subject))
        {
            return;
        }

        if (!request.Sender.MaySubscribe(subjects.Subscribe, subscribe.Subject))
        {
            Refuse(request, StanErrors.InvalidSubscribe);
            return;
        }

        var isWildcard = IsWildcard(subscribe.Subject);
        var channel = new ChannelName(sessions.Keys.Channel(subscribe.Subject));
        var session = await sessions.WaitForAsync(sessions.Keys.Client(subscribe.ClientID), givenUp: request.GivenUp);
        if (session is null && partition is not null)
        {
            Refuse(request, StanErrors.InvalidSubscribe);
            return;
        }

        if (session is null || !request.Sender.MayChange(session)
            || !(isWildcard || await AddChannelAsync(session, channel, request.GivenUp)))
        {
            Refuse(request, StanErrors.UnknownClient);
            return;
        }

        var asked = ToGrain(subscribe, session);
        var result = await (isWildcard
            ? LeaderCalls.RetryAsync(
                time, () => grains.GetGrain<IClientGrain>(session.Client.Value).SubscribeAsync(channel.Value, asked, request.TimeLeft), request.GivenUp)
            : JoinAsync(request, session, channel, asked));
        if (result.Error is { } refusal)
        {
            Refuse(request, refusal);
            return;
        }

        // Noted before the answer: the client may publish right after it, and must get that message before its pub ack.
        var isKnown = AckInbox.TryParse(result.AckInbox, out var inbox);
        if (isKnown && !isWildcard)
        {
            request.Connection.Publishes.OnSubscribed(channel, inbox.Subscription, session.Client);
        }

        // The client must get the answer before its first message: some clients drop messages that come earlier.
        var prefix = acks ?? (request.IsOfLeaf ? LeafAcks : null);
        request.Answer(new SubscriptionResponse { AckInbox = prefix?.ToClient(result.AckInbox) ?? result.AckInbox });
        await request.SettleAsync();
        if (isKnown)
        {
            await LeaderCalls.RetryAsync(
                time,
                () => isWildcard
                    ? grains.GetGrain<IClientGrain>(session.Client.Value).StartAsync(inbox.Secret)
                    : grains.GetGrain<ISubscriptionGrain>(inbox.Subscription.ToGrainKey()).StartAsync(new MemberId(result.MemberId)));
        }
    }

    /// <summary>Ends a subscription and deletes a durable's position.</summary>
    public Task UnsubscribeAsync(StreamingRequest request) => EndAsync(request, remove: true);

    /// <summary>Ends a subscription and keeps a durable's position.</summary>
    public Task CloseAsync(StreamingRequest request) => EndAsync(request, remove: false);

    private string? Validate(StreamingRequest request, SubscriptionRequest subscribe) =>
        subscribe.ClientID.Length == 0 ? StanErrors.MissingClient
        : !request.MayNameInbox(subscribe.Inbox) ? StanErrors.InvalidSubscribe
        : subscribe.AckWaitInSecs < 1 ? StanErrors.InvalidAckWait
        : subscribe.MaxInFlight < 1 ? StanErrors.InvalidMaxInFlight
        : subscribe.StartPosition is < (int)StartPosition.NewOnly or > (int)StartPosition.First ? StanErrors.InvalidStart
        : IsWildcard(subscribe.Subject) ? (subscribe.StartPosition == (int)StartPosition.SequenceStart ? StanErrors.InvalidStart : null)
        : !StanNames.IsChannel(Encoding.UTF8.GetBytes(subscribe.Subject)) ? StanErrors.InvalidSubject
        : null;

    private bool IsWildcard(string subject) => takesWildcards && StanNames.IsWildcard(subject);

    private static SubscribeRequest ToGrain(SubscriptionRequest subscribe, GatewaySession session) => new()
    {
        Client = session.Client,
        Session = session.Epoch,
        Inbox = subscribe.Inbox,
        QueueGroup = subscribe.QGroup,
        DurableName = subscribe.DurableName,
        MaxInFlight = subscribe.MaxInFlight,
        AckWait = TimeSpan.FromSeconds(subscribe.AckWaitInSecs),
        StartPosition = (StartPosition)subscribe.StartPosition,
        StartSequence = subscribe.StartSequence,
        StartTimeDelta = TimeSpan.FromTicks(subscribe.StartTimeDelta / TimeSpan.NanosecondsPerTick),
        AckSecret = NewSecret(),
    };

    private static ulong NewSecret()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        Chance.FillSecret(bytes);
        return BinaryPrimitives.ReadUInt64LittleEndian(bytes);
    }

    /// <summary>Subscribes on one channel. If that fails, the member that it may have left is closed later.</summary>
    private async Task<SubscribeResult> JoinAsync(StreamingRequest request, GatewaySession session, ChannelName channel, SubscribeRequest asked)
    {
        await Unanswered.CloseAsync(session.Client, channel, request.GivenUp);
        try
        {
            var result = await LeaderCalls.RetryAsync(time, () => grains.GetChannel(channel.Value).SubscribeAsync(asked, request.TimeLeft), request.GivenUp);
            return result.Error is null && await LeaveIfEndedAsync(session, channel) ? SubscribeResult.Refused(StanErrors.UnknownClient) : result;
        }
        catch (Exception exception) when (exception is not LeaderMovedException { IsStopped: true })
        {
            Unanswered.Note(session.Client, channel, asked.AckSecret);
            throw;
        }
    }

    /// <summary>Records a channel in the session before subscribing, so that the channel learns of the session's end; false if the session has ended.</summary>
    private Task<bool> AddChannelAsync(GatewaySession session, ChannelName channel, CancellationToken givenUp) =>
        LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(session.Client.Value).AddChannelAsync(session.Epoch, channel), givenUp);

    /// <summary>
    /// Ends a new subscription, and returns true, if its session has ended meanwhile. The channel may have heard of that end first, and would keep the member.
    /// </summary>
    private async Task<bool> LeaveIfEndedAsync(GatewaySession session, ChannelName channel)
    {
        var open = await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IClientGrain>(session.Client.Value).FindAsync());
        if (open?.Session == session.Epoch)
        {
            return false;
        }

        await LeaderCalls.RetryAsync(time, () => grains.GetChannel(channel.Value).EndSessionAsync(session.Client, session.Epoch));
        return true;
    }

    private async Task EndAsync(StreamingRequest request, bool remove)
    {
        if (!SessionRequests.TryParse(Wire.UnsubscribeRequest.Parser, request.Payload, out var unsubscribe))
        {
            Refuse(request, StanErrors.InvalidUnsubscribe);
            return;
        }

        var isWildcard = IsWildcard(unsubscribe.Subject);
        if (!isWildcard && !StanNames.IsChannel(Encoding.UTF8.GetBytes(unsubscribe.Subject)))
        {
            Refuse(request, StanErrors.UnknownChannel);
            return;
        }

        if (IsForeign(unsubscribe.Subject))
        {
            return;
        }

        var client = sessions.Keys.Client(unsubscribe.ClientID);
        var channel = new ChannelName(sessions.Keys.Channel(unsubscribe.Subject));
        if (unsubscribe.Inbox == EmptyQuestion)
        {
            var isEmpty = request.Sender.MaySubscribe(subjects.Subscribe, unsubscribe.Subject)
                && await LeaderCalls.RetryAsync(time, () => grains.GetStream(channel.Value).InspectAsync(new StreamQuestion()), request.GivenUp)
                    is { Messages: 0 };
            Refuse(request, isEmpty ? "bayou: empty channel" : StanErrors.InvalidUnsubscribe);
            return;
        }

        var isOthers = request.Sender.IsRestricted && await sessions.FindAsync(client, request.GivenUp) is { } session && !request.Sender.MayChange(session);
        if (isOthers || (isWildcard && !StanNames.IsClientId(unsubscribe.ClientID)))
        {
            Refuse(request, StanErrors.UnknownClient);
            return;
        }

        // Acks that the client sent before this request must take effect first.
        await request.Connection.WhenAcksDeliveredAsync().WaitAsync(request.GivenUp);
        var asked = new Grains.Interfaces.Messages.UnsubscribeRequest
        {
            Client = client,
            Inbox = adopted.TryGetValue(unsubscribe.Inbox, out var own)
                ? own.ToString()
                : WithoutPrefix(unsubscribe.Inbox),
            Remove = remove,
        };
        var error = await LeaderCalls.RetryAsync(
            time,
            () => isWildcard
                ? grains.GetGrain<IClientGrain>(client.Value).UnsubscribeAsync(asked)
                : grains.GetChannel(channel.Value).UnsubscribeAsync(asked),
            request.GivenUp);
        if (error is null && !isWildcard)
        {
            request.Connection.Publishes.OnUnsubscribed(channel, AckInbox.TryParse(asked.Inbox, out var ended) ? ended.Subscription : null);
        }

        request.Answer(new SubscriptionResponse { Error = error ?? string.Empty });
    }

    private string WithoutPrefix(string inbox) => (acks ?? ClusterAcks).FromClient(FormerAcks?.FromClient(inbox) ?? inbox);

    private bool IsForeign(string channel) => partition is not null ? !partition.Owns(channel) : Claims?.Left.Covers(channel) == true;

    private static void Refuse(StreamingRequest request, string error) =>
        request.Answer(new SubscriptionResponse { Error = error });
}
