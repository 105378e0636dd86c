using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>
/// A client of MQTT 3.1.1 or 5, with its side of the session. That outlives connections, crashes too: where the server still has the session, the client
/// sends again what is not acknowledged. It connects only when told to.
/// </summary>
public sealed class MqttClient(World world, string name)
{
    private readonly OrderedDictionary<int, Publication> _open = [];
    private readonly Dictionary<int, Action<int>> _requests = [];

    /// <summary>Packet ids of the messages of QoS 2 that were handed on, and are not released.</summary>
    private readonly HashSet<int> _received = [];

    /// <summary>The acknowledgements that are held back, in their order.</summary>
    private readonly List<(PacketKind Kind, int Id)> _late = [];

    /// <summary>The packet ids of QoS 2 that were open at a <see cref="LoseOpen"/>. The next messages of QoS 2 get them again.</summary>
    private readonly Queue<int> _lostIds = new();

    private int _lastId;

    public World World => world;

    public string Name => name;

    /// <summary>Called when a server has accepted the client, before any message.</summary>
    public Action<MqttConnection>? Accepted { get; set; }

    /// <summary>Called when a connection has ended, accepted or not.</summary>
    public Action<MqttConnection>? Ended { get; set; }

    /// <summary>Called for each message before it is acknowledged; once for one of QoS 2.</summary>
    public Action<MqttMessage>? Received { get; set; }

    /// <summary>Picks the messages that it never acknowledges.</summary>
    public Predicate<MqttMessage>? LeavesOpen { get; set; }

    /// <summary>Null between connections, and until CONNACK.</summary>
    public MqttConnection? Connection { get; private set; }

    /// <summary>The messages of QoS 1 and 2 that are not complete, oldest first.</summary>
    public IReadOnlyCollection<Publication> Open => _open.Values;

    /// <summary>Whether it reads on after a goodbye until the server closes, to note the messages that were on their way.</summary>
    public bool Lingers { get; set; }

    public bool IsHoldingAcks { get; private set; }

    /// <summary>Opens a socket and sends CONNECT; null if there is no socket.</summary>
    public async Task<MqttConnection?> DialAsync(Server server, Func<MqttHello> hello)
    {
        if (await Wire.OpenAsync(world, server, Port.Mqtt) is not { } wire)
        {
            return null;
        }

        var connection = new MqttConnection(this, server, wire, hello());
        world.Detach(name, connection.RunAsync());
        return connection;
    }

    /// <summary>Sends a message. There must be a <see cref="Connection"/>.</summary>
    public void Publish(Publication publication)
    {
        var id = publication.Message.Qos switch
        {
            0 => 0,
            2 when _lostIds.TryDequeue(out var lost) => lost,
            _ => NextId(),
        };
        if (id > 0)
        {
            _open[id] = publication;
        }

        publication.Sends++;
        Connection!.SendPublish(publication.Message, id);
    }

    /// <summary>Subscribes, and calls back with the code of SUBACK unless the connection ends first. An identifier of 0 is none.</summary>
    public void Subscribe(MqttFilter filter, int identifier, Action<int> answered)
    {
        var body = BeginRequest(identifier > 0 ? [new(PropertyKind.SubscriptionIdentifier, identifier)] : [], answered);
        Connection!.Send(PacketKind.Subscribe, body.Text(filter.Text).Number(filter.Options, 1), $"{_lastId} {filter}");
    }

    public void Unsubscribe(string filter, Action<int> answered) =>
        Connection!.Send(PacketKind.Unsubscribe, BeginRequest([], answered).Text(filter), $"{_lastId} {filter}");

    /// <summary>Holds acknowledgements back as a busy device does, or sends those that wait.</summary>
    public void HoldAcks(bool isHolding)
    {
        IsHoldingAcks = isHolding;
        if (!isHolding)
        {
            _late.ForEach(ack => Connection!.SendAck(ack.Kind, ack.Id));
            _late.Clear();
        }
    }

    /// <summary>Drops the client's side of the session.</summary>
    public void Forget()
    {
        _open.Clear();
        _received.Clear();
    }

    /// <summary>Forgets the messages that it was sending, as a device does that reboots. The server may still hold their packet ids.</summary>
    public void LoseOpen()
    {
        _open.Where(static one => one.Value.Message.Qos == 2).ToList().ForEach(one => _lostIds.Enqueue(one.Key));
        _open.Clear();
    }

    internal void OnAccepted(MqttConnection connection)
    {
        Connection = connection;
        if (!connection.IsSessionPresent)
        {
            Forget();
        }

        foreach (var (id, publication) in _open)
        {
            if (publication.IsTaken)
            {
                connection.SendAck(PacketKind.PubRel, id);
                continue;
            }

            publication.Sends++;
            publication.SentAgain?.Invoke();
            connection.SendPublish(publication.Message with { IsDuplicate = true }, id);
        }

        Accepted?.Invoke(connection);
    }

    internal void OnEnded(MqttConnection connection)
    {
        Connection = null;
        _requests.Clear();
        _late.Clear();
        Ended?.Invoke(connection);
    }

    internal void OnPublish(MqttConnection connection, MqttMessage message, int id)
    {
        if (message.Qos < 2 || _received.Add(id))
        {
            Received?.Invoke(message);
        }

        if (message.Qos == 0 || LeavesOpen?.Invoke(message) == true)
        {
            return;
        }

        _late.Add((message.Qos == 1 ? PacketKind.PubAck : PacketKind.PubRec, id));
        if (connection.Hello.IsVersion5 && _late.Count > connection.Hello.ReceiveMaximum)
        {
            world.Ledger.Report("mqtt client: gets more than its Receive Maximum", $"{name} at {connection.Server} has {_late.Count} open.");
        }

        connection.WasSlow |= IsHoldingAcks;
        HoldAcks(IsHoldingAcks);
    }

    internal void OnAnswer(MqttConnection connection, PacketKind kind, int id, int code)
    {
        switch (kind, _open.GetValueOrDefault(id))
        {
            case (PacketKind.PubRel, _):
                _received.Remove(id);
                connection.SendAck(PacketKind.PubComp, id);
                break;
            case (PacketKind.SubAck or PacketKind.UnsubAck, _) when _requests.Remove(id, out var answered):
                answered(code);
                break;
            case (PacketKind.PubRec, { Message.Qos: 2, IsTaken: false } taken) when code < Reason.Failure:
                taken.IsTaken = true;
                taken.Answered?.Invoke(code);
                connection.SendAck(PacketKind.PubRel, id);
                break;
            case (PacketKind.PubAck, { Message.Qos: 1 }) or (PacketKind.PubRec, { Message.Qos: 2, IsTaken: false }):
                _open.Remove(id, out var ended);
                ended!.Answered?.Invoke(code);
                break;
            case (PacketKind.PubComp, { IsTaken: true }):
                _open.Remove(id);
                break;
            default:
                world.Ledger.Report("mqtt client: gets an answer that is not due", $"{name} at {connection.Server}: {kind} {id}");
                break;
        }
    }

    /// <summary>No client of a world sends so much that its ids would begin again.</summary>
    private int NextId() => checked((ushort)++_lastId);

    private PacketBuilder BeginRequest(MqttProperty[] properties, Action<int> answered)
    {
        _requests[NextId()] = answered;
        return new PacketBuilder().Number(_lastId, 2).Properties(Connection!.Hello.IsVersion5 ? properties : null);
    }
}

/// <summary>A message that a client sends.</summary>
public sealed class Publication(MqttMessage message)
{
    public MqttMessage Message => message;

    /// <summary>Called with the code of its PUBACK or PUBREC.</summary>
    public Action<int>? Answered { get; init; }

    public Action? SentAgain { get; init; }

    public int Sends { get; internal set; }

    /// <summary>Whether it has its PUBREC, so that only PUBREL is sent again.</summary>
    public bool IsTaken { get; internal set; }
}
