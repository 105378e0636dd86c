using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Clients;
using Bayou.Gateway.JetStream.LeafOutboxes;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// The three stores of an account, and the ways by which a message gets into them. Every message is a core message. One of QoS 1 or 2 is also added to the
/// log, by the server at which it enters. Between systems that have a log each, that copy travels on a subject of its own, as with nats-server.
/// Any thread.
/// </summary>
internal sealed partial class AccountStores : IInternalSubscriber
{
    /// <summary>Leaves room for the prefixes under which a subject is stored.</summary>
    public const int MaxSubjectBytes = NewRecord.MaxNameBytes - 1024;

    private const int MaxSizeDigits = 10;

    private readonly PublishBacklog _backlog;
    private readonly StreamsAtHub? _hub;
    private readonly ILogger _logger;

    public AccountStores(Account account, MqttStreams streams, StreamServices services, StreamsAtHub? hub, string server)
    {
        (Account, Streams, Time, _backlog, Publishers) = (account, streams, services.Time, services.Backlog, new InternalPublishers(account.Router));
        (_hub, _logger) = (hub, services.Logger);
        var (log, retained) = (Open(streams.Log), Open(streams.Retained));
        Sessions = new SessionStore(Open(streams.Sessions), log, retained, Time, services.Logger);
        Log = new MessageLog(log, Time);
        Unstored = new UnstoredValues(this, server);
        Retained = new RetainedMessages(retained, Time, Unstored.WhenStoredElsewhereAsync);
        LateValues = new LateValues(account.Router, Publishers);
        RollCall = hub is { IsOfCluster: true } ? new RollCall(retained) : null;

        MqttStream Open(StreamSettings stream) => hub?.Open(stream) ?? new LocalStream(stream, Publishers, services);
    }

    public required MqttFormats Formats { get; init; }

    public Account Account { get; }

    public MqttStreams Streams { get; }

    public SessionStore Sessions { get; }

    public MessageLog Log { get; }

    public RetainedMessages Retained { get; }

    public LateValues LateValues { get; }

    public UnstoredValues Unstored { get; }

    /// <summary>Null unless the servers of a cluster keep these stores at a hub.</summary>
    public RollCall? RollCall { get; }

    public InternalPublishers Publishers { get; }

    public TimeProvider Time { get; }

    /// <summary>Dispatches a message whose sizes no publisher has written.</summary>
    public static PublishOutcome Dispatch(MessageDispatcher dispatcher, in PublishedMessage message)
    {
        Span<byte> digits = stackalloc byte[2 * MaxSizeDigits];
        (message.Headers.Length + message.Payload.Length).TryFormat(digits, out var totalCount);
        var headerCount = 0;
        if (!message.Headers.IsEmpty)
        {
            message.Headers.Length.TryFormat(digits[totalCount..], out headerCount);
        }

        return dispatcher.Dispatch(message.WithSizes(digits.Slice(totalCount, headerCount), digits[..totalCount]));
    }

    /// <summary>Dispatches a message, and stores it under the subject that the account's mappings give it. On the read loop of its publisher, if any.</summary>
    /// <param name="dispatcher">The publisher's dispatcher.</param>
    /// <param name="message">The message.</param>
    /// <param name="retains">Whether it is to be retained. <see cref="UnstoredValues.AnnounceAsync"/> comes first then.</param>
    /// <param name="id">The id by which the log recognises a repetition; empty for none.</param>
    /// <param name="fence">The <see cref="RetainedMessages.FenceOf"/> of a device's connection; empty for none.</param>
    /// <param name="will">Follows the copies of a will; null for any other message.</param>
    public PublishOutcome Publish(
        MessageDispatcher dispatcher, in PublishedMessage message, bool retains, scoped ReadOnlySpan<byte> id = default, string fence = "",
        WillCopies? will = null)
    {
        if (!retains)
        {
            return DispatchAndStore(dispatcher, message, retains, id, fence, will);
        }

        lock (Retained.DispatchGate)
        {
            return DispatchAndStore(dispatcher, message, retains, id, fence, will);
        }
    }

    /// <summary>
    /// The subject under which a retained message can be stored before it is dispatched, and is then to be published; null if its mapping draws among
    /// several, or names one that a publish would map again.
    /// </summary>
    public byte[]? FindFinalSubject(ReadOnlySpan<byte> subject) =>
        Account.Router.Tree is var tree && tree.FindDestinations(subject) is [(var only, 100)] && MayStore(only) && !tree.IsMapped(only) ? only : null;

    /// <summary>Throws if a stream at the hub is gone. The catalog tells of those of this cluster.</summary>
    public Task CheckStreamsAsync() => _hub?.CheckAsync() ?? Task.CompletedTask;

    /// <summary>Draws a <see cref="SessionRecord.Epoch"/>; 0 while no fence can be set.</summary>
    public long NewEpoch() => Formats.AllKnowFences() && Retained.HasFences ? Chance.Random.NextInt64(1, long.MaxValue) : 0;

    /// <inheritdoc cref="MqttFormats.TryRaiseLevelAsync"/>
    public Task<bool> TryRaiseLevelAsync() => Formats.TryRaiseLevelAsync(Account.Name);

    /// <summary>Puts a message for which a shared subscription has chosen a session into the inbox of that session. On the thread of its publisher.</summary>
    public void HandOver(string key, SubscriptionRecord subscription, in PublishedMessage message)
    {
        var sender = message.Publisher is ClientConnection client ? StreamingConnection.Of(client) : Log.Stream.Server;
        var headers = InboxHeaders(message, subscription);

        // A repetition of QoS 2 may choose another member, so the id names the group and its filter.
        var own = HeaderBlock.Find(message.Headers, MqttHeaders.MessageId);
        var id = own.StartsWith(MqttHeaders.OwnIdPrefix) ? SHA256.HashData([.. own, (byte)' ', .. Encoding.UTF8.GetBytes(subscription.Filter)]) : [];
        id = Encoding.ASCII.GetBytes(Convert.ToHexString(id));
        Log.Add(sender, NewRecord.Of(SessionSubscription.InboxSubjectOf(key), replyTo: [], id, headers, message.Payload), leavesSoon: true);
    }

    /// <summary>The headers of a copy in an inbox, which say all that its subscription would.</summary>
    public static byte[] InboxHeaders(in PublishedMessage message, SubscriptionRecord subscription)
    {
        var added = new ArrayBufferWriter<byte>();
        added.WriteHeader(MqttHeaders.Pub, [(byte)('0' + Math.Min(subscription.Qos, MqttHeaders.ReadQos(message.Headers)))]);
        added.WriteHeader(MqttHeaders.Subject, message.Subject);
        added.WriteHeader(MqttHeaders.Identifier, Encoding.ASCII.GetBytes($"{subscription.Identifier}"));
        added.WriteHeader(MqttHeaders.Retain, subscription.RetainAsPublished && MqttRetainHeader.IsSet(message.Headers) ? "1"u8 : "0"u8);
        return HeaderBlock.Rewrite(
            MqttHeaders.ToStored(message.Headers, message.ReplyTo), added.WrittenSpan,
            MqttQosHeader.Start, "Nmqtt-Subject:", "Nmqtt-Identifier:", MqttRetainHeader.Start, MqttRunHeader.Start);
    }

    /// <summary>Takes the copy of another system. Its reply subject is for that system's own stream.</summary>
    public void TakeCopy(in PublishedMessage message, ConnectionKind from)
    {
        var subject = SubjectRules.OriginalOf(message.Subject);
        subject = from == ConnectionKind.Leaf && Account.Router.Tree.IsMapped(subject) ? DrawDestination(subject) : subject;
        if (MqttHeaders.ReadQos(message.Headers) > 0 && MayStore(subject))
        {
            // The copy of a message from a leaf's outbox may come again after a broken connection.
            var id = HeaderBlock.Find(message.Headers, ForwardedId.Header);
            id = id.Length <= NewRecord.MaxNameBytes ? id : default;
            var headers = id.IsEmpty ? message.Headers : ForwardedId.Remove(message.Headers);

            // A session here with the publisher's client id is another session, which No Local does not concern.
            headers = HeaderBlock.Find(headers, MqttHeaders.Origin).IsEmpty ? headers : HeaderBlock.Rewrite(headers, "", "Nmqtt-Origin:");
            AddToLog(message.Publisher is { } peer ? StreamingConnection.Of(peer) : null, subject, message with { ReplyTo = default, Headers = headers }, id);
        }
    }

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        // It subscribes to nothing, and only hears of the end of a read in which it has stored something.
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher) => SendTouched(StreamingConnection.Of(publisher));

    /// <inheritdoc cref="StreamingConnection.SendTouched"/>
    public void SendTouched(StreamingConnection sender) => sender.SendTouched(_backlog);

    /// <summary>A mapping may have dropped the message, and a NATS client may publish to a subject that no filter can match, or answer one device.</summary>
    private static bool MayStore(ReadOnlySpan<byte> subject) => subject.Length <= MaxSubjectBytes && SubjectRules.IsValidLiteral(subject)
        && Utf8.IsValid(subject) && !subject.StartsWith(TopicNames.OwnPrefix) && !SubjectRules.IsMqttAnswer(subject);

    private PublishOutcome DispatchAndStore(
        MessageDispatcher dispatcher, in PublishedMessage message, bool retains, scoped ReadOnlySpan<byte> id, string fence, WillCopies? will)
    {
        var mapped = Account.Router.Tree.IsMapped(message.Subject) ? new ArrayBufferWriter<byte>() : null;
        dispatcher.MappedTo = mapped;
        var isLogged = MqttHeaders.ReadQos(message.Headers) > 0;
        if (isLogged)
        {
            dispatcher.BeginNotingGroups();
        }

        var outcome = Dispatch(dispatcher, message);
        var served = dispatcher.EndNotingGroups();
        dispatcher.MappedTo = null;
        var subject = mapped is null ? message.Subject : mapped.WrittenSpan;
        if (!(isLogged || retains) || !MayStore(subject))
        {
            return outcome;
        }

        var sender = message.Publisher is { } publisher ? StreamingConnection.Of(publisher) : will?.Sender;
        will?.Subject = Encoding.UTF8.GetString(subject);
        dispatcher.RememberTouched(this);
        if (retains)
        {
            Retained.AddDispatched(sender, subject, message, fence);
        }

        if (isLogged && !served.IsEmpty)
        {
            // The shared subscriptions of this cluster have yet to deal the message. Those of the same name elsewhere must not.
            var buffer = ArrayPool<byte>.Shared.Rent(ServedGroups.RoomFor(message.Headers));
            var logged = ServedGroups.Add(message.Headers, served, withShares: false, buffer);
            will?.Headers = logged.ToArray();
            AddToLog(sender, subject, message with { Headers = logged }, id);
            Relay(dispatcher, subject, message with { Headers = ServedGroups.Add(message.Headers, served, withShares: true, buffer) });
            ArrayPool<byte>.Shared.Return(buffer);
        }
        else if (isLogged)
        {
            AddToLog(sender, subject, message, id);
            Relay(dispatcher, subject, message);
        }

        return outcome with { ReceiverCount = outcome.ReceiverCount + 1 };
    }

    /// <summary>The subject that a mapping gives the copy of a leaf, as it gives one to the message itself; empty if it drops the copy.</summary>
    private byte[] DrawDestination(ReadOnlySpan<byte> subject)
    {
        var choice = Chance.Random.Next(100);
        return Account.Router.Tree.FindDestinations(subject).Find(destination => (choice -= destination.Weight) < 0).Subject ?? [];
    }

    private void AddToLog(StreamingConnection? sender, scoped ReadOnlySpan<byte> subject, in PublishedMessage message, scoped ReadOnlySpan<byte> id) =>
        Log.Add(
            sender ?? Log.Stream.Server, NewRecord.Of(subject, replyTo: [], id, MqttHeaders.ToStored(message.Headers, message.ReplyTo), message.Payload));

    /// <summary>Sends the copy for other logs, if another server has asked for it.</summary>
    private void Relay(MessageDispatcher dispatcher, scoped ReadOnlySpan<byte> subject, in PublishedMessage message)
    {
        var prefix = SubjectRules.MqttCopyPrefix;
        var rented = ArrayPool<byte>.Shared.Rent(prefix.Length + subject.Length);
        var copy = rented.AsSpan(0, prefix.Length + subject.Length);
        prefix.CopyTo(copy);
        subject.CopyTo(copy[prefix.Length..]);
        if (dispatcher.Match(copy).IsRelayed)
        {
            // The other system may store the copy as it is, so it too must not steer a stream, nor pass for a repetition of an outbox.
            var headers = MqttHeaders.ToStored(message.Headers, message.ReplyTo);
            Publishers.SendWithHeaders(copy, HeaderBlock.Find(headers, ForwardedId.Header).IsEmpty ? headers : ForwardedId.Remove(headers), message.Payload);
        }

        ArrayPool<byte>.Shared.Return(rented);
    }
}
