using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>A device that keeps connecting, and holds each CONNACK against what has become of its session. Its other half judges what it gets.</summary>
public sealed partial class Device
{
    /// <summary>The clocks of two servers may each be two seconds off.</summary>
    private const int ClockSlackSeconds = 5;

    private readonly Fleet _fleet;
    private readonly Random _random;

    /// <summary>The last connection on which a server has confirmed the session; null if the device has none that lasts.</summary>
    private MqttConnection? _confirmed;

    /// <summary>Whether a CONNECT with this id was not accepted, and so may make a session at any time without the device's knowledge.</summary>
    private bool _hasStrayConnect;

    private bool _wantsCleanStart;

    public Device(Fleet fleet, Site site, string name, MqttHello hello, Inbox? inbox = null)
    {
        (_fleet, _random, Site, Hello, Inbox) = (fleet, new Random(fleet.Random.Next()), site, hello, inbox ?? new Inbox(fleet, name));
        Client = new MqttClient(fleet.World, name) { Accepted = OnAccepted, Ended = OnEnded, Received = OnReceived };
        Line = new Redialer(Client, site, _random, SayHello);
        Subscriptions = new Subscriptions(Client, OnLeft);
        _direct = fleet.Ledger.Open("mqtt device", name, fleet.Account, Promise.AtLeastOnce);
        Inbox.Devices.Add(this);
    }

    public string Name => Client.Name;

    public Site Site { get; }

    public MqttHello Hello { get; private set; }

    public MqttClient Client { get; }

    public Redialer Line { get; }

    public Subscriptions Subscriptions { get; }

    public Inbox Inbox { get; }

    public bool Publishes { get; set; } = true;

    /// <summary>Null for a device without a will.</summary>
    public string? WillTopic { get; set; }

    /// <summary>Whether it subscribes after each connect, also if its session is present.</summary>
    public bool SubscribesAgain { get; set; }

    /// <summary>Whether it reboots when it gets its next PUBREC, and so never releases that packet id.</summary>
    public bool RebootsAtReceipt { get; set; }

    public bool IsLasting => Hello.SessionExpiry >= Post.LongExpiry;

    public bool IsReady => Client.Connection is not null && Subscriptions.AreSettled;

    private World World => _fleet.World;

    /// <summary>Whether a server may have had a connection of the device at some moment of a time.</summary>
    public bool WasConnected(TimeSpan from, TimeSpan to) => Line.Connections.Exists(one => one.OpenedAt <= to && !(one.EndedAt < from));

    /// <summary>Sends a message, and notes its outcome in the ledger. There must be a connection.</summary>
    public void Publish(Post post)
    {
        post.Connection = Client.Connection;
        _fleet.Invite(post);
        Client.Publish(new Publication(post.Sent)
        {
            SentAgain = () =>
            {
                post.Resends++;
                post.Message.Note(Name, $"sends it again to {Client.Connection!.Server}");
            },
            Answered = code => OnAnswered(post, code),
        });
    }

    /// <summary>Discards the session by one connection with a clean start.</summary>
    public void StartClean()
    {
        _wantsCleanStart = true;
        EndSession();
        Line.Leave(Ending.Goodbye, TimeSpan.Zero);
    }

    /// <summary>Gives up its session and all that it has not sent, and goes on under another client id.</summary>
    public void TakeNewId()
    {
        _fleet.Workload.Tell($"{Name} takes a new client id");
        (Hello, _hasStrayConnect, _wantsCleanStart) = (Hello with { ClientId = $"{Hello.ClientId}'" }, false, false);
        EndSession();
        Line.Leave(Ending.Goodbye, TimeSpan.Zero);
    }

    private MqttHello SayHello() => Hello with
    {
        SessionExpiry = _wantsCleanStart ? 0 : Hello.SessionExpiry,
        Will = WillTopic is null || !World.IsStorming ? null : _fleet.Wills.Draw(this, WillTopic, _random),
    };

    private void OnAnswered(Post post, int code)
    {
        var answer = $"0x{code:X2} at {Client.Connection!.Server}";
        if (post.Message.IsRefused)
        {
            if (Hello.IsVersion5 && code != Reason.NotAuthorized)
            {
                _fleet.Ledger.Report("mqtt device: is not told that it may not publish", $"{Name} gets {answer}", post.Message);
            }
        }
        else if (code < Reason.Failure)
        {
            post.Message.Acknowledge(answer);
            _fleet.Ledger.Count($"mqtt: acknowledged with QoS {post.Sent.Qos}");
            if (RebootsAtReceipt && post.Sent.Qos == 2 && World.IsStorming)
            {
                Reboot();
            }
        }
        else
        {
            post.Message.Note(Name, $"gets {answer}");
        }
    }

    private void Reboot()
    {
        _fleet.Workload.Tell($"{Name} reboots");
        _fleet.Ledger.Count("mqtt: reboots with an unreleased packet id");
        RebootsAtReceipt = false;
        Client.LoseOpen();
        Line.Leave(Ending.Crash, _random.Seconds(0.01, 1));
    }

    private void OnAccepted(MqttConnection connection)
    {
        _fleet.Ledger.Count($"mqtt: connects {(connection.IsSessionPresent ? "to its session" : "without a session")}");
        var lasts = connection.Hello.SessionExpiry > 0;
        if (!lasts && connection.IsSessionPresent)
        {
            Report("mqtt session: is present after a clean start", connection);
        }

        if (connection.Hello.ClientId != Hello.ClientId || (_wantsCleanStart && lasts))
        {
            // The device has changed its mind while this CONNECT was under way.
            Line.Leave(Ending.Goodbye, TimeSpan.Zero);
        }
        else if (_wantsCleanStart)
        {
            _wantsCleanStart = false;
            Line.Leave(Ending.Goodbye, TimeSpan.Zero);
        }
        else if (_confirmed is null || CheckPresence(_confirmed, connection))
        {
            _confirmed = lasts ? connection : null;
            Subscriptions.Ask(SubscribesAgain);
        }
    }

    /// <summary>Returns false if the device cannot tell whose session it has got, and has left it.</summary>
    private bool CheckPresence(MqttConnection former, MqttConnection connection)
    {
        // In a fault, another server may have taken the client for gone at any time since it connected.
        var (expiry, isSteady) = (former.Hello.SessionExpiry, _fleet.WasSteady(Site, former.OpenedAt, World.Now));
        var mayHaveEnded = (World.Now - (isSteady ? former.EndedAt!.Value : former.OpenedAt)).TotalSeconds + (isSteady ? 1 : ClockSlackSeconds) > expiry;
        if (!connection.IsSessionPresent)
        {
            if (!mayHaveEnded)
            {
                Report("mqtt session: is gone", connection);
            }

            EndSession();
        }
        else if (mayHaveEnded && _hasStrayConnect)
        {
            TakeNewId();
            return false;
        }
        else if (isSteady && former.Ending != Ending.Forsaken && (connection.OpenedAt - former.EndedAt!.Value).TotalSeconds > expiry + 2.0)
        {
            Report("mqtt session: outlives its expiry", connection);
        }

        return true;
    }

    private void OnEnded(MqttConnection connection)
    {
        _fleet.Wills.OnEnded(this, connection);
        if (connection.AcceptedAt is not null)
        {
            _fleet.Ledger.Count($"mqtt: connections that end {connection.Ending}");
            if (connection.Reason == Reason.ServerBusy && Client.Open.Count == 0 && _fleet.IsSpared(connection.Server))
            {
                Report("mqtt device: is thrown out by a healthy server, while one other server has failed", connection);
            }

            if (connection.Hello.SessionExpiry == 0)
            {
                EndSession();
            }
        }
        else if (connection.Hello.SessionExpiry == 0 && Hello.SessionExpiry > 0)
        {
            // A server that stands still would discard the next session when it wakes.
            TakeNewId();
        }
        else
        {
            _hasStrayConnect = true;
        }
    }

    private void EndSession()
    {
        _confirmed = null;
        Client.Forget();
        Subscriptions.Renew(areGone: true);
    }

    private void Report(string symptom, MqttConnection connection) =>
        _fleet.Ledger.Report(symptom, $"{Name} ({Hello}) at {connection.Server}, {World.Now.TotalSeconds:F3} s");
}
