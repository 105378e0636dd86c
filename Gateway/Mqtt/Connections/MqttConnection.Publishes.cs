using System.Buffers;
using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>
/// The client's publishes. Those of one read form a round, which is acknowledged once the log and all capturing streams have stored it. Most are dispatched as
/// they are parsed. Two kinds wait for a write to the store first, and hold up those behind them: a retained message, so that no new subscription misses it,
/// and one of QoS 2, whose packet id a persistent session must know after a crash.
/// </summary>
internal sealed partial class MqttConnection
{
    private const int MaxKeptBytes = 16 << 10;

    private readonly List<AckPacket> _acks = [];
    private readonly List<HeldPublish> _held = [];

    /// <summary>The packet ids of the round's messages of QoS 2.</summary>
    private readonly HashSet<ushort> _received = [];

    private readonly ArrayBufferWriter<byte> _subject = new();
    private ArrayBufferWriter<byte>? _headers;
    private byte[]?[]? _aliases;

    /// <summary>
    /// The subject of the client's will, if that has QoS 1 or 2; otherwise empty. The client's messages of QoS 0 on it go through the log too, or "online"
    /// would overtake the "offline" of its last connection.
    /// </summary>
    private byte[] _loggedWillSubject = [];

    /// <summary>The checksum of the last stored message on that subject, and the timestamp at which it took the place of another payload.</summary>
    private (uint Checksum, long? ChangedAt)? _status;

    /// <summary>Whether the session has changed in a way that must be stored before the round goes on.</summary>
    private bool _needsSave;

    /// <summary>Sends the retained messages, which so need not wait for the streams that capture other messages.</summary>
    private StreamingConnection? _retainer;

    /// <summary>The headers by which the store refuses this connection's retained messages once it is replaced; empty for none.</summary>
    private string _fence = "";

    /// <summary>The count of refusals without a ticket when the round began.</summary>
    private long _refusalCount;

    /// <summary>Whether the message that is being dispatched has been refused.</summary>
    private bool _isRefused;

    private bool HasOpenRound => _acks.Count > 0 || _held.Count > 0;

    private StreamingConnection Sender => StreamingConnection.Of(Connection);

    private StreamingConnection Retainer => _retainer ??= new StreamingConnection(client.Reader) { Refusals = _refusals };

    public void RefusePublish() => _isRefused = true;

    private static bool IsReserved(ReadOnlySpan<byte> subject) => subject.StartsWith(TopicNames.OwnPrefix) || SubjectRules.IsReservedForServers(subject);

    private ProtocolError OnPublish(int flags, ReadOnlySpan<byte> body)
    {
        var packet = new PublishPacket(flags, body, _isVersion5);
        ReadOnlySpan<byte> headers = MqttHeaders.Plain(packet.Qos);
        var properties = default(ConnectionProperties);
        if (packet.IsRetained || !packet.Properties.IsEmpty || _session!.MarksOrigin)
        {
            _headers = _headers is { Capacity: <= MaxKeptBytes } kept ? kept : new();
            properties = WriteHeaders(_headers, packet.Qos, packet.IsRetained, packet.Properties, AllowedProperties.Publish);
            headers = _headers.WrittenSpan;
        }

        var subject = FindSubject(packet.Topic, properties.Alias);
        if (_isPassingOver && packet.Qos > 0)
        {
            return ProtocolError.None;
        }

        var isOnWillSubject = subject.SequenceEqual(_loggedWillSubject);
        var isOrdered = isOnWillSubject && packet.Qos == 0 && !IsHeartbeat(packet.Payload) && _account!.Stores.Log.Stream.IsReachable;
        var isBirth = BirthCertificates.IsBirth(subject);
        headers = isOrdered ? WriteOrderedHeaders(packet) : headers;
        if (FindMisfit(subject, MqttHeaders.StoredLength(headers) + packet.Payload.Length) is { } misfit)
        {
            RefuseMisfit(misfit, packet.Qos, packet.Id);
            return ProtocolError.None;
        }

        client.Reader.CountMessage(packet.Payload.Length);
        if (packet.Qos > 0 || packet.IsRetained || isOrdered || isBirth)
        {
            JoinRound();
        }

        long? id = null;
        if (packet.Qos == 2 && (id = Receive(packet, subject)) is null)
        {
            if (!_isPassingOver)
            {
                _acks.Add(new AckPacket(PacketKind.PubRec, packet.Id));
            }

            return ProtocolError.None;
        }

        var place = _acks.Count;
        if (packet.Qos > 0)
        {
            _acks.Add(new AckPacket(packet.Qos == 1 ? PacketKind.PubAck : PacketKind.PubRec, packet.Id));
        }

        // For a mapped subject, permissions are checked against the destination. A retained message that none allows must not make this server announce itself.
        var isMapped = Connection.Account.Router.Tree.IsMapped(subject);
        if (isMapped && packet.IsRetained && !IsReserved(subject) && _account!.Stores.FindFinalSubject(subject) is { } final)
        {
            subject = final;
            isMapped = false;
        }

        var isDenied = isMapped ? packet.IsRetained && Connection.Account.Router.Tree.IsDenied(Connection.Permissions, subject)
            : Connection.Permissions?.AllowPublish(subject) == false;
        if (IsReserved(subject) || isDenied)
        {
            client.RefusePublish(subject);
            NoteRefusal(packet.Qos, place);
            return ProtocolError.None;
        }

        var message = new PublishedMessage
        {
            Publisher = Connection,
            Subject = subject,
            ReplyTo = properties.ResponseSubject is null ? default : ReplySubjectOf(properties),
            Headers = headers,
            Payload = packet.Payload,
        };
        if (isOrdered || (isOnWillSubject && packet.Qos > 0))
        {
            var checksum = Checksum.Crc32C(packet.Payload);
            _status = _status is not { } last ? (checksum, null) : last.Checksum != checksum ? (checksum, Time.GetTimestamp()) : last;
        }

        var retainsFirst = packet.IsRetained && !isMapped;
        var mustAnnounce = packet.IsRetained && isMapped && !_account!.Stores.Unstored.AnnounceAsync().IsCompleted;
        if (retainsFirst || mustAnnounce || isOrdered || _held.Count > 0 || (id is not null && _session!.IsPersistent) || (!isMapped && isBirth))
        {
            Hold(message, packet, place, _session!.IsPersistent ? id : null, retainsFirst, isMapped);
            return ProtocolError.None;
        }

        if (packet.Qos == 0 && !packet.IsRetained)
        {
            return client.Reader.Watch(AccountStores.Dispatch(Connection.Dispatcher, message).MostPending);
        }

        return client.Reader.Watch(Publish(message, packet.Qos, place, packet.IsRetained, id: []).MostPending);
    }

    /// <summary>Begins a round, unless one is open.</summary>
    private void JoinRound()
    {
        if (!HasOpenRound)
        {
            _refusalCount = Sender.RefusalCount;
            _refusals.BeginRun();
        }
    }

    /// <summary>
    /// Whether a message on the will's subject only repeats the last one. It need not be stored, since that one still follows the will. Just after a change
    /// it could overtake the payload before.
    /// </summary>
    private bool IsHeartbeat(ReadOnlySpan<byte> payload) => _status is var (checksum, changedAt) && checksum == Checksum.Crc32C(payload)
        && (changedAt is not { } at || Time.GetElapsedTime(at) >= AnswerTime);

    /// <summary>The headers with which a message of QoS 0 goes through the log.</summary>
    private byte[] WriteOrderedHeaders(in PublishPacket packet)
    {
        WriteHeaders(_headers ??= new(), qos: 1, packet.IsRetained, packet.Properties, AllowedProperties.Publish);
        return HeaderBlock.Rewrite(_headers.WrittenSpan, HeaderBlock.Line(MqttHeaders.Ordered, "1"u8));
    }

    private void OnRelease(ushort packetId)
    {
        if (_isPassingOver && _heldBack?.WhenRoomAsync() is { IsCompleted: false })
        {
            // Its PUBCOMP would be one more answer that waits, for which the connection would stop being read again.
            return;
        }

        JoinRound();
        var isKnown = _session!.Release(packetId);
        _received.Remove(packetId);
        _needsSave |= isKnown && _session.IsPersistent;
        _acks.Add(new AckPacket(PacketKind.PubComp, packetId, isKnown ? ReasonCode.Success : ReasonCode.PacketIdentifierNotFound));
    }

    /// <summary>The id under which a message of QoS 2 is stored; null if it is stored already, on its way, or passed over.</summary>
    private long? Receive(in PublishPacket packet, ReadOnlySpan<byte> subject)
    {
        var packetId = packet.Id;
        if (Options.Mqtt.RejectsQos2)
        {
            throw new MqttException(ReasonCode.QosNotSupported, "a message has QoS 2, which reject_qos2_publish forbids");
        }

        if (_heldBack?.HasReceived(packetId) == true)
        {
            return null;
        }

        var id = _session!.Receive(packetId, Checksum.Crc32C(packet.Payload, seed: Checksum.Crc32C(subject)), packet.IsDuplicate);
        if (_session.ReceivedCount > _maxUnreleased && id is not null)
        {
            _session.Release(packetId);
            CountLimit("mqtt.unreleased");
            var excess = new MqttException(ReasonCode.ReceiveMaximumExceeded, $"more than {_maxUnreleased} messages of QoS 2 are not released");
            if (_isVersion5)
            {
                throw excess;
            }

            // This client knows no limit, and sends the same burst on its next connection. To get further there, it needs the answers to the others.
            _ = PassOverAsync(excess, AnswerTime);
            return null;
        }

        return id is not null && _received.Add(packetId) ? id : null;
    }

    private ConnectionProperties WriteHeaders(ArrayBufferWriter<byte> block, byte qos, bool isRetained, ReadOnlySpan<byte> properties, ulong allowed)
    {
        block.ResetWrittenCount();
        block.Write(MqttHeaders.Plain(qos).AsSpan(..^MqttHeaders.LineEnd.Length));
        if (isRetained)
        {
            block.WriteHeader(MqttHeaders.Retain, "1"u8);
        }

        if (qos > 0 && _session is { MarksOrigin: true })
        {
            block.WriteHeader(MqttHeaders.Origin, Encoding.ASCII.GetBytes(_key!));
        }

        var found = MessageProperties.WriteHeaders(properties, allowed, block);
        block.Write(MqttHeaders.LineEnd);
        return found;
    }

    private ReadOnlySpan<byte> FindSubject(ReadOnlySpan<byte> topic, int? alias)
    {
        if (alias is 0 or > TopicAliasMaximum)
        {
            throw new MqttException(ReasonCode.TopicAliasInvalid, $"a topic alias is not between 1 and {TopicAliasMaximum}");
        }

        if (topic.IsEmpty)
        {
            return (alias is { } known ? _aliases?[known - 1] : null) ?? throw MqttException.Violation("a message has no topic");
        }

        _subject.ResetWrittenCount();
        if (!TopicNames.TryWriteSubject(topic, _subject))
        {
            throw new MqttException(ReasonCode.TopicNameInvalid, "a message's topic has a wildcard");
        }

        if (alias is { } number)
        {
            (_aliases ??= new byte[TopicAliasMaximum][])[number - 1] = _subject.WrittenSpan.ToArray();
        }

        return _subject.WrittenSpan;
    }

    private void Hold(in PublishedMessage message, in PublishPacket packet, int place, long? id, bool retainsFirst, bool isMapped)
    {
        var storedId = id is null ? [] : MqttHeaders.OwnIdOf(id.Value);
        var headers = id is null || !HeaderBlock.Find(message.Headers, MqttHeaders.MessageId).IsEmpty
            ? message.Headers.ToArray()
            : HeaderBlock.Rewrite(message.Headers, HeaderBlock.Line(MqttHeaders.MessageId, storedId));
        if (Options.Leaves.IsUsed && MqttHeaders.StoredLength(headers) + message.Payload.Length > _maxPayloadBytes)
        {
            // A leaf connection would drop it. The log still gets the id, and only a stream that captures the message misses it.
            headers = message.Headers.ToArray();
        }

        var held = new HeldPublish(message.Subject.ToArray(), message.ReplyTo.ToArray(), headers, message.Payload.ToArray(), packet.Qos, place, storedId)
        {
            Retains = packet.IsRetained && !retainsFirst,
        };
        _held.Add(held);
        _needsSave |= id is not null;
        _refusals.Ticket = packet.Qos > 0 ? place : UnansweredTicket;
        if (retainsFirst)
        {
            held.Turn = _account!.Stores.Retained.AddInTurn(Retainer, message, _fence);
        }

        if (!isMapped && BirthCertificates.IsBirth(message.Subject))
        {
            var certificate = held with { Subject = BirthCertificates.SubjectOf(message.Subject), Headers = MqttHeaders.Plain(0), Qos = 0, Id = [] };
            certificate.Turn = _account!.Stores.Retained.AddInTurn(Retainer, certificate.ToMessage(Connection), _fence);
            _held.Add(certificate with { Retains = false });
        }

        _refusals.Ticket = RefusalNotes.NoTicket;
    }

    private PublishOutcome Publish(in PublishedMessage message, byte qos, int place, bool retains, ReadOnlySpan<byte> id)
    {
        (_isRefused, _refusals.Ticket) = (false, qos > 0 ? place : MqttHeaders.IsOrdered(message.Headers) ? UnansweredTicket : RefusalNotes.NoTicket);
        var outcome = _account!.Stores.Publish(Connection.Dispatcher, message, retains, id, _fence);
        _refusals.Ticket = RefusalNotes.NoTicket;
        if (_isRefused)
        {
            NoteRefusal(qos, place);
        }

        return outcome;
    }

    /// <summary>Version 3.1.1 cannot tell a client that it may not publish. The message is acknowledged, or the client would send it for ever.</summary>
    private void NoteRefusal(byte qos, int place)
    {
        if (qos > 0)
        {
            _acks[place] = _acks[place] with { Reason = ReasonCode.NotAuthorized };
        }

        if (qos == 2 && _isVersion5)
        {
            _session!.Refuse(_acks[place].Id);
        }
    }

    private async Task FinishRoundAsync()
    {
        if (!HasOpenRound)
        {
            return;
        }

        try
        {
            List<RefusedPublish>? waiting = null;
            HeldSince? since = null;
            if (_held.Count > 0 || _needsSave)
            {
                await Task.WhenAll(WhenRetainedAsync(), WhenStoredAsync(), _needsSave ? _session!.SaveAsync() : Task.CompletedTask);
                TakeRefusals(ref waiting);
                since = await MarkRetainedAsync(waiting);
                if (_held.Exists(static held => held.Retains))
                {
                    await _account!.Stores.Unstored.AnnounceAsync();
                }

                await PublishHeldAsync();
            }

            await WhenStoredAsync();
            TakeRefusals(ref waiting);
            since ??= await MarkRetainedAsync(waiting);
            if (!Answer(waiting, since))
            {
                await WaitForRoomAsync();
            }
        }
        catch
        {
            _isInDoubt = true;
            throw;
        }
        finally
        {
            _needsSave = false;
            _acks.Clear();
            foreach (var held in _held)
            {
                _account!.Stores.Retained.Turns.End(held.Turn);
            }

            _held.Clear();
            _received.Clear();
        }
    }

    private async ValueTask PublishHeldAsync()
    {
        Task? patience = null;
        foreach (var held in _held)
        {
            if (held.Turn is { Former: { IsCompleted: false } former })
            {
                // The other device may be waiting for a stream that is slow, which must not hold up this one for long.
                FlushDispatched();
                await Task.WhenAny(former, patience ??= Task.Delay(AnswerTime, Time));
            }

            Publish(held.ToMessage(Connection), held.Qos, held.Place, held.Retains, held.Id);
            _account!.Stores.Retained.Turns.End(held.Turn);
        }

        FlushDispatched();
    }

    private void FlushDispatched()
    {
        Connection.Dispatcher.CompleteRead(Connection);
        Connection.Dispatcher.Flush();
    }

    /// <summary>Waits until the streams have answered all that the client has published, if the client waits for that too.</summary>
    /// <exception cref="MqttException">A message is not stored, and it is not known which. The client sends all that is not acknowledged again.</exception>
    private async Task WhenStoredAsync()
    {
        _account!.Stores.SendTouched(Sender);
        if (_acks.Count == 0)
        {
            if (_held.Exists(static held => MqttHeaders.IsOrdered(held.Headers)))
            {
                // Sessions get it from the log alone, so a refusal must be seen.
                await Sender.WhenPublishesCompletedAsync().WaitAsync(PublishBacklog.Timeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return;
        }

        await Sender.WhenPublishesCompletedAsync().WaitAsync(PublishBacklog.Timeout, Time);
        if (Sender.RefusalCount != _refusalCount)
        {
            throw new MqttException(ReasonCode.QuotaExceeded, "a stream in another cluster is out of reach, or on its way there");
        }
    }

    private async Task WhenRetainedAsync()
    {
        if (_retainer is null)
        {
            return;
        }

        _account!.Stores.SendTouched(_retainer);
        try
        {
            await _retainer.WhenPublishesCompletedAsync().WaitAsync(PublishBacklog.Timeout, Time);
        }
        catch (TimeoutException) when (_acks.Count == 0)
        {
            // The round has only messages of QoS 0, whose subscribers get them without the store.
            _isInDoubt = true;
        }
    }

    /// <summary>A publish that waits until the retained messages and the session of its round are stored.</summary>
    /// <param name="Subject">Its subject.</param>
    /// <param name="ReplyTo">Its reply subject.</param>
    /// <param name="Headers">Its headers.</param>
    /// <param name="Payload">Its payload.</param>
    /// <param name="Qos">Its QoS.</param>
    /// <param name="Place">The index of its acknowledgement, if it has one.</param>
    /// <param name="Id">The id by which streams recognise a repetition; empty for none.</param>
    private sealed record HeldPublish(byte[] Subject, byte[] ReplyTo, byte[] Headers, byte[] Payload, byte Qos, int Place, byte[] Id)
    {
        /// <summary>Whether it is yet to be retained, under the subject that a mapping gives it.</summary>
        public bool Retains { get; init; }

        /// <summary>Set if it is stored as a retained message before it is passed on.</summary>
        public RetainedTurns.Turn? Turn { get; set; }

        public PublishedMessage ToMessage(IPublisher publisher) =>
            new() { Publisher = publisher, Subject = Subject, ReplyTo = ReplyTo, Headers = Headers, Payload = Payload };
    }
}
