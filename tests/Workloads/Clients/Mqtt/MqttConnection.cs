using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>One connection of an MQTT client: its packets, its pings and its end. The session is the client's.</summary>
public sealed class MqttConnection
{
    private const int LongestPulseSeconds = 10;

    private readonly MqttClient _client;
    private readonly Wire _wire;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<string> _sentAliases = [];
    private readonly Dictionary<long, string> _receivedAliases = [];
    private ITimer? _pulse;
    private bool _isPinged;

    internal MqttConnection(MqttClient client, Server server, Wire wire, MqttHello hello) =>
        (_client, Server, _wire, Hello, OpenedAt) = (client, server, wire, hello, client.World.Now);

    public Server Server { get; }

    public MqttHello Hello { get; }

    public TimeSpan OpenedAt { get; }

    /// <summary>Null until a CONNACK has accepted the client.</summary>
    public TimeSpan? AcceptedAt { get; private set; }

    /// <summary>When it has ended for the client; null until then.</summary>
    public TimeSpan? EndedAt { get; private set; }

    public Ending Ending { get; private set; }

    public bool IsSessionPresent { get; private set; }

    /// <summary>The code of a CONNACK that refuses, or of the server's DISCONNECT; 0 without one.</summary>
    public int Reason { get; private set; }

    /// <summary>Whether the client has held an acknowledgement back, behind which the server may keep other messages.</summary>
    public bool WasSlow { get; internal set; }

    /// <summary>The payloads that have come behind its goodbye; null unless it has <see cref="MqttClient.Lingers">lingered</see>.</summary>
    public List<byte[]>? Unheeded { get; private set; }

    /// <summary>Whether the socket is open, as it may still be after the client has <see cref="Ending.Forsaken">forsaken</see> it.</summary>
    public bool IsSocketOpen => _wire.IsOpen;

    /// <summary>Completes at <see cref="EndedAt"/>.</summary>
    public Task Ended => _ended.Task;

    private World World => _client.World;

    /// <summary>Ends the connection in one of the client's ways.</summary>
    public void End(Ending ending)
    {
        if (EndedAt is not null)
        {
            return;
        }

        if (ending is Ending.Goodbye or Ending.GoodbyeWithWill)
        {
            var body = ending == Ending.Goodbye ? new PacketBuilder() : new PacketBuilder().Number(Mqtt.Reason.WithWill, 1);
            Send(PacketKind.Disconnect, body);
        }

        (EndedAt, Ending) = (World.Now, ending);
        Speak($"has ended its connection to {Server}: {ending}");
        if (ending is Ending.Crash or Ending.ByServer)
        {
            _wire.Reset();
        }
        else if (ending is Ending.Goodbye or Ending.GoodbyeWithWill && _client.Lingers)
        {
            Unheeded = [];
        }
        else if (ending != Ending.Forsaken)
        {
            World.Detach(_client.Name, _wire.CloseAsync());
        }

        _client.OnEnded(this);
        _ended.SetResult();
    }

    internal async Task RunAsync()
    {
        await using var pulse = _pulse = World.Time.CreateTimer(_ => CheckPulse(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        SetPulse(Hello.KeepAlive);
        Send(PacketKind.Connect, Hello.Encode(), $"to {Server}, {Hello}");
        _isPinged = true;
        await _wire.ReadAsync(Parse);
        End(Ending.ByServer);
    }

    internal void Send(PacketKind kind, PacketBuilder body, string about = "", int flags = 0)
    {
        if (EndedAt is null)
        {
            Speak($"sends {kind} {about}");
            Write(kind, body, kind is PacketKind.PubRel or PacketKind.Subscribe or PacketKind.Unsubscribe ? 2 : flags);
        }
    }

    internal void SendAck(PacketKind kind, int id) => Send(kind, new PacketBuilder().Number(id, 2), $"{id}");

    internal void SendPublish(MqttMessage message, int id)
    {
        var (topic, properties) = (message.Topic, Hello.IsVersion5 ? message.Properties : null);
        if (properties is not null && _sentAliases.IndexOf(topic) is var known && (known >= 0 || _sentAliases.Count < Hello.Aliases))
        {
            _sentAliases.AddRange(known < 0 ? [topic] : []);
            (topic, properties) = (known < 0 ? topic : "", [.. properties, new(PropertyKind.TopicAlias, _sentAliases.IndexOf(topic) + 1)]);
        }

        var body = new PacketBuilder().Text(topic).Number(id, message.Qos > 0 ? 2 : 0).Properties(properties).Bytes(message.Payload);
        var flags = (message.IsDuplicate ? 8 : 0) | (message.Qos << 1) | (message.IsRetained ? 1 : 0);
        Send(PacketKind.Publish, body, World.Story.Spoken is null ? "" : $"{id} {message}", flags);
    }

    private void Write(PacketKind kind, PacketBuilder body, int flags)
    {
        World.Usage.NotePacket("MQTT", kind.ToString());
        _wire.Send(body.ToPacket(kind, flags));
    }

    private void Speak(string text) => World.Story.Speak(_client.Name, text);

    private void SetPulse(long keepAlive)
    {
        var interval = TimeSpan.FromSeconds(keepAlive is > 0 and < LongestPulseSeconds ? keepAlive : LongestPulseSeconds);
        _pulse!.Change(interval, interval);
    }

    /// <summary>Pings, and gives up a server that has sent nothing since the ping before. A forsaken connection pings on, as a second device would.</summary>
    private void CheckPulse()
    {
        if (!_isPinged)
        {
            _isPinged = true;
            if (Unheeded is null)
            {
                Write(PacketKind.PingReq, new PacketBuilder(), flags: 0);
            }
        }
        else if (EndedAt is null)
        {
            End(Ending.Silence);
        }
        else
        {
            _wire.Reset();
        }
    }

    private int Parse(ReadOnlySpan<byte> bytes)
    {
        _isPinged = false;
        var taken = 0;
        while (bytes[taken..] is [var first, .. var rest] && rest.IndexOfAnyInRange((byte)0, (byte)127) + 1 is > 0 and var digits
            && new PacketReader([.. rest[..digits]]).VarInt() is var length && rest.Length >= digits + length)
        {
            taken += 1 + digits + length;
            if (EndedAt is null)
            {
                OnPacket((PacketKind)(first >> 4), first & 15, new PacketReader([.. rest.Slice(digits, length)]));
            }
            else if (Unheeded is not null && (PacketKind)(first >> 4) == PacketKind.Publish)
            {
                Unheeded.Add(ReadPublish(first & 15, new PacketReader([.. rest.Slice(digits, length)])).Message.Payload);
            }
        }

        return taken;
    }

    private void OnPacket(PacketKind kind, int flags, PacketReader body)
    {
        World.Usage.NotePacket("MQTT", kind.ToString());
        switch (kind)
        {
            case PacketKind.ConnAck when AcceptedAt is null:
                OnConnAck(body);
                break;
            case PacketKind.PingResp:
                break;
            case PacketKind.Publish when AcceptedAt is not null:
                OnPublish(flags, body);
                break;
            case PacketKind.Disconnect when AcceptedAt is not null && Hello.IsVersion5:
                Reason = body.HasMore ? (int)body.Number(1) : 0;
                Speak($"gets {kind} 0x{Reason:X2}");
                End(Ending.ByServer);
                break;
            case PacketKind.SubAck or PacketKind.UnsubAck or (>= PacketKind.PubAck and <= PacketKind.PubComp) when AcceptedAt is not null:
                var id = (int)body.Number(2);
                _ = Hello.IsVersion5 && kind is PacketKind.SubAck or PacketKind.UnsubAck ? body.Properties() : null;
                var code = body.HasMore ? (int)body.Number(1) : 0;
                Speak($"gets {kind} {id} 0x{code:X2}");
                _client.OnAnswer(this, kind, id, code);
                break;
            default:
                World.Ledger.Report("mqtt client: gets a packet that is not due", $"{_client.Name} at {Server}: {kind}");
                break;
        }
    }

    private void OnConnAck(PacketReader body)
    {
        (IsSessionPresent, Reason) = (body.Number(1) == 1, (int)body.Number(1));
        Speak($"gets {PacketKind.ConnAck} 0x{Reason:X2}{(IsSessionPresent ? ", session present" : "")}");
        if (Reason != 0)
        {
            End(Ending.ByServer);
            return;
        }

        if (Hello.IsVersion5 && body.Properties().Find(static property => property.Kind == PropertyKind.ServerKeepAlive) is { } keepAlive)
        {
            SetPulse(keepAlive.Number);
        }

        AcceptedAt = World.Now;
        _client.OnAccepted(this);
    }

    private void OnPublish(int flags, PacketReader body)
    {
        var (message, id) = ReadPublish(flags, body);
        World.Story.Spoken?.Invoke(Story.Line(World.Now, _client.Name, $"gets {PacketKind.Publish} {id} {message}"));
        _client.OnPublish(this, message, id);
    }

    private (MqttMessage Message, int Id) ReadPublish(int flags, PacketReader body)
    {
        var (qos, topic) = ((flags >> 1) & 3, body.Text());
        var id = (int)body.Number(qos > 0 ? 2 : 0);
        var properties = Hello.IsVersion5 ? body.Properties() : [];
        if (properties.Find(static property => property.Kind == PropertyKind.TopicAlias) is { } alias)
        {
            topic = topic.Length > 0 ? _receivedAliases[alias.Number] = topic : _receivedAliases[alias.Number];
        }

        return (new MqttMessage(topic, body.Rest(), qos, (flags & 1) != 0) { Properties = properties, IsDuplicate = (flags & 8) != 0 }, id);
    }
}

/// <summary>Ways in which a connection ends for its client.</summary>
public enum Ending
{
    None,
    Goodbye,

    /// <summary>A DISCONNECT of version 5 that asks for the will.</summary>
    GoodbyeWithWill,
    Crash,

    /// <summary>The client heeds the connection no more, and leaves its socket open for the server to close.</summary>
    Forsaken,

    /// <summary>The server has not answered, and the client has closed the socket.</summary>
    Silence,
    ByServer,
}
