using System.Buffers;
using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>From CONNECT to CONNACK: the login, and the session.</summary>
internal sealed partial class MqttConnection
{
    /// <summary>Messages of QoS 2 that a client of version 5 may leave unreleased.</summary>
    private const int ReceiveMaximum = 1024;

    private const int TopicAliasMaximum = 64;

    /// <summary>The part of <c>max_payload</c> that a client is not offered, since its messages get headers such as their QoS and origin.</summary>
    private const int HeaderRoomBytes = 128;

    /// <summary>The key of the session, once this connection has asked for it.</summary>
    private string? _key;

    /// <summary>The record that this connection has written, until its session takes that over.</summary>
    private StoredSession? _claimed;

    /// <summary>Whether the client speaks some version of MQTT, and so understands a CONNACK.</summary>
    private bool _isAnswerable;

    /// <summary>Whether the client is a bridge of version 3.1.1, which has no other way to ask for No Local and Retain As Published.</summary>
    private bool _isBridge;

    /// <summary>The longest time between two packets of the client; zero for no limit.</summary>
    private TimeSpan _keepAlive;

    /// <summary>Messages of QoS 2 that this client may leave unreleased. A lasting session at a hub has room for fewer than others.</summary>
    private int _maxUnreleased = ReceiveMaximum;

    private void ReadConnect(ReadOnlySpan<byte> body)
    {
        var reader = new PacketReader(body);
        _isAnswerable = true;
        (_isVersion5, _isBridge) = ConnectPacket.ReadVersion(ref reader);
        var connect = ConnectPacket.Read(ref reader, _isVersion5);

        // A client of version 3.1.1 cannot be told another keep alive.
        var longest = TimeSpan.FromSeconds(_isVersion5 ? Options.Mqtt.MaxKeepAliveSeconds : 0);
        _keepAlive = longest > TimeSpan.Zero && (connect.KeepAlive == TimeSpan.Zero || connect.KeepAlive > longest) ? longest : connect.KeepAlive;
        _connect = connect;
        _timer!.Change(_keepAlive > TimeSpan.Zero ? _keepAlive * 1.5 : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    private async Task ConnectAsync()
    {
        var connect = _connect!;
        if (connect is { ClientId: "", IsCleanStart: false } && !_isVersion5)
        {
            throw new MqttException(ReasonCode.ClientIdentifierNotValid, "a client without an id asks for a session that lasts");
        }

        // These texts stay in memory with a closed connection, so they have the limit of a NATS client's CONNECT.
        if (connect.ClientId.Length > _maxSubjectBytes || connect.User?.Length > _maxSubjectBytes)
        {
            var reason = connect.ClientId.Length > _maxSubjectBytes ? ReasonCode.ClientIdentifierNotValid : ReasonCode.NotAuthorized;
            throw new MqttException(reason, "the client's id or its user name is longer than max_control_line");
        }

        var clientId = connect.ClientId.Length > 0 ? connect.ClientId : Chance.NewGuid().ToString("N");
        if (!await TryLogInAsync(connect, clientId))
        {
            return;
        }

        var fresh = new SessionRecord { ClientId = clientId, Expiry = LimitExpiry(connect.SessionExpiry), Will = ReadWill(connect.Will) };
        _loggedWillSubject = fresh.Will is { } will && connect.Will!.Qos > 0 ? Encoding.UTF8.GetBytes(will.Subject) : [];
        if (PacketWriter.ConnAck(_isVersion5, ReasonCode.Success, properties: DescribeServer(connect, fresh)).Length > connect.MaximumPacketSize)
        {
            throw new MqttException(ReasonCode.PacketTooLarge, "the client takes no packet of the size of CONNACK");
        }

        var account = _account = await accounts.OpenAsync(Connection.Account);
        var key = SessionStore.KeyOf(clientId);
        if (fresh.Expiry > 0 && account.Sweeper.AwayCount >= Options.Mqtt.MaxSessions
            && (await account.Stores.Sessions.ReadAsync(key)).Record is not { Expiry: > 0 })
        {
            CountLimit("mqtt.max_sessions");
            throw new MqttException(ReasonCode.QuotaExceeded, "the account has as many sessions without their clients as mqtt.max_sessions allows");
        }

        if (Connection.IsClosed)
        {
            return;
        }

        var denied = fresh.Expiry > 0 && Connection.Permissions?.Granted.Subscribe.Deny is { Count: > 0 } patterns ? patterns.ToArray() : null;
        fresh = fresh with { Epoch = account.Stores.NewEpoch(), Denied = denied };
        (_fence, Sender.Refusals) = (RetainedMessages.FenceOf(fresh.Epoch), _refusals);
        (var stored, var isPresent) = await account.Owners.ClaimAsync(_key = key, this, fresh, connect.IsCleanStart);
        _claimed = stored;
        _output = new ClientOutput(Connection, connect, _isVersion5, Options.MaxPendingBytes) { TooLarge = CountTooLargeForClient };
        Connection.PacedBytes = (2 * _output.RoomBytes) + _maxPayloadBytes;

        // Read the end of the log before the session exists, which could otherwise be saved without its subscriptions.
        var end = Array.Exists(stored.Record!.Subscriptions, static one => one.ReadsLog) ? await account.Stores.Log.ReadEndAsync() : 0;
        var hasShares = Array.Exists(stored.Record.Subscriptions, static one => TopicFilter.IsShared(one.Filter));
        if (hasShares)
        {
            await PrepareSharesAsync();
        }

        _output.Hold();
        var writer = new SessionWriter(account.Stores.Sessions, key, account.Stores.TryRaiseLevelAsync);
        var window = Math.Min(Math.Min(connect.ReceiveMaximum, Options.Mqtt.MaxAckPending), account.Stores.Sessions.MaxDeliveries);
        var fitting = fresh.Expiry > 0 ? account.Stores.Sessions.MaxUnreleased(_isVersion5) : int.MaxValue;
        _maxUnreleased = _isVersion5 ? Math.Min(ReceiveMaximum, fitting) : fitting;
        var session = _session = new Session(stored, account.Stores, writer, _output, window, Fail)
        {
            MaxWaiting = Options.Mqtt.MaxWaiting,
            WithheldDropped = CountWithheldDropped,
        };
        _claimed = null;
        Resubscribe(stored.Record, end);
        if (hasShares)
        {
            await UpdateSharesAsync(isResumed: true);
        }

        _output.Send(PacketWriter.ConnAck(_isVersion5, ReasonCode.Success, isPresent, DescribeServer(connect, fresh)));
        _isAccepted = true;
        _output.Release();
        session.Start();
        DeviceEvent.Publish(account.Stores, Connection, _isVersion5, reason: null);
    }

    /// <summary>As in nats-server, the password also counts as the token, or as the JWT of a bearer.</summary>
    private async Task<bool> TryLogInAsync(ConnectPacket connect, string clientId)
    {
        var users = client.Services.Logins.Settings.Now.Authenticators.For(Connection.Options);
        var options = Connection.Options with
        {
            MqttClient = clientId,
            Name = clientId.Length > 256 ? null : clientId,
            Language = "mqtt",
            Version = _isVersion5 ? "5" : "3.1.1",
            User = connect.User,
            Password = connect.Password,
            AuthToken = users.TakesToken ? connect.Password : null,
            Jwt = Options.Operator.IsUsed && connect.Password?.StartsWith("eyJ", StringComparison.Ordinal) == true ? connect.Password : null,
        };
        options = Connection.Cookies is { } cookies ? options.Or(cookies) : options;
        while (true)
        {
            var error = client.Authenticate(options, out var pending);
            if (pending is null)
            {
                Connection.Fail(error);
                return error == ProtocolError.None;
            }

            await pending;
        }
    }

    private uint LimitExpiry(uint seconds) =>
        Options.Mqtt.MaxSessionExpiry is { Ticks: > 0 } limit ? (uint)Math.Min(seconds, Math.Ceiling(limit.TotalSeconds)) : seconds;

    /// <summary>
    /// Checks a will at once, since any server may have to publish it later without its client. Subjects on which it would pass for the server's own message
    /// are refused. In version 3.1.1 a will that the user may not publish is dropped, like a message.
    /// </summary>
    private WillRecord? ReadWill(WillPacket? will)
    {
        if (will is null)
        {
            return null;
        }

        var subject = TopicNames.ToSubject(will.Topic) ?? throw MqttException.Malformed("the will's topic is empty, or has a wildcard");
        var block = new ArrayBufferWriter<byte>();
        var properties = WriteHeaders(block, will.Qos, will.IsRetained, will.Properties, AllowedProperties.Will);
        if (FindMisfit(subject, block.WrittenCount + will.Payload.Length) is { } misfit)
        {
            throw misfit;
        }

        if (will.Qos == 2 && Options.Mqtt.RejectsQos2)
        {
            throw new MqttException(ReasonCode.QosNotSupported, "the will has QoS 2, which reject_qos2_publish forbids");
        }

        if (MayLeaveWill(subject))
        {
            return new WillRecord(Encoding.UTF8.GetString(subject), block.WrittenSpan.ToArray(), will.Payload, properties.WillDelay);
        }

        client.RefusePublish(subject);
        return _isVersion5 ? throw new MqttException(ReasonCode.NotAuthorized, "the user may not publish the will") : null;
    }

    private bool MayLeaveWill(byte[] subject) =>
        !IsReserved(subject) && Connection.Account.Router.Tree.FindDestinations(subject).TrueForAll(destination => MayBeWill(destination.Subject));

    /// <summary>Under the lock of the rights: tells the session whether its user may still publish the will. Returns the will's subject if not.</summary>
    private byte[]? CheckWill(Session session)
    {
        var denied = session.WillSubject is { } text && Encoding.UTF8.GetBytes(text) is var subject && !MayLeaveWill(subject) ? subject : null;
        session.DenyWill(denied is not null);
        return denied;
    }

    /// <summary>The server says nothing below <c>$SYS.broker</c>, where a bridge of Mosquitto keeps its state.</summary>
    private bool MayBeWill(ReadOnlySpan<byte> subject) => !IsReserved(subject) && !subject.StartsWith("$JS."u8)
        && (!subject.StartsWith("$SYS."u8) || subject.StartsWith("$SYS.broker."u8)) && Connection.Permissions?.AllowPublish(subject) != false;

    private byte[] DescribeServer(ConnectPacket connect, SessionRecord session)
    {
        var properties = new ArrayBufferWriter<byte>();
        properties.Write(Property.ReceiveMaximum, (uint)_maxUnreleased);
        properties.Write(Property.TopicAliasMaximum, TopicAliasMaximum);
        properties.Write(Property.MaximumPacketSize, (uint)Math.Max(HeaderRoomBytes, _maxPayloadBytes - HeaderRoomBytes));
        if (Options.Mqtt.RejectsQos2)
        {
            properties.Write(Property.MaximumQos, 1);
        }

        if (_keepAlive != connect.KeepAlive)
        {
            properties.Write(Property.ServerKeepAlive, (uint)_keepAlive.TotalSeconds);
        }

        if (session.Expiry != connect.SessionExpiry)
        {
            properties.Write(Property.SessionExpiry, session.Expiry);
        }

        if (connect.ClientId.Length == 0)
        {
            properties.Write(Property.AssignedClientIdentifier, Encoding.UTF8.GetBytes(session.ClientId));
        }

        return properties.WrittenSpan.ToArray();
    }
}
