using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Clients.Nats;

/// <summary>A client of core NATS. Like the real ones it pings, connects to another server when it has lost its own, and subscribes again there.</summary>
public sealed class NatsClient
{
    private static readonly TimeSpan PingInterval = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(10);

    private readonly Func<IReadOnlyList<Server>> _servers;
    private readonly Random _random;
    private readonly SortedDictionary<int, NatsSubscription> _subscriptions = [];
    private readonly SortedDictionary<string, TaskCompletionSource<NatsMessage?>> _requests = new(StringComparer.Ordinal);
    private readonly Queue<TaskCompletionSource<bool>> _pings = new();
    private readonly Task _life;
    private TaskCompletionSource _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Wire? _wire;
    private bool _hasHeard;
    private int _numbers;

    internal NatsClient(World world, string name, Func<IReadOnlyList<Server>> servers, Login login, Random random)
    {
        (World, Name, _servers, Login, _random) = (world, name, servers, login, random);
        Subscribe($"_INBOX.{name}.answer.*", answer => _requests.GetValueOrDefault(answer.Subject)?.TrySetResult(answer));
        world.Detach(name, _life = KeepConnectedAsync());
    }

    public World World { get; }

    public string Name { get; }

    public Login Login { get; }

    /// <summary>The process that it is connected to; null between connections.</summary>
    public Server? Server { get; private set; }

    /// <summary>Number of connections so far. While it stays the same and <see cref="Server"/> is set, the server has lost nothing that was sent.</summary>
    public int Connections { get; private set; }

    /// <summary>When it last got a connection.</summary>
    public TimeSpan ConnectedAt { get; private set; }

    public bool IsClosed { get; private set; }

    /// <summary>A subject that no other inbox of the world has.</summary>
    public string NewInbox() => $"_INBOX.{Name}.{++_numbers}";

    /// <summary>Waits for a connection; false if there is none in time.</summary>
    public async Task<bool> WaitConnectedAsync(TimeSpan timeout)
    {
        World.Ended.ThrowIfCancellationRequested();
        return Server is not null || (await World.InTimeAsync(_connected.Task, timeout) && Server is not null);
    }

    /// <summary>Waits for the outcome of a login that <see cref="Login.IsForOneTry"/>: whether it is let in. Null if none comes, and it gives up.</summary>
    public async Task<bool?> WaitAdmittedAsync()
    {
        if (await World.InTimeAsync(Task.WhenAny(_connected.Task, _life), LoginTimeout))
        {
            return Connections > 0;
        }

        await CloseAsync(isCrash: true);
        return null;
    }

    /// <summary>Sends a message; false, with nothing sent, between connections.</summary>
    public bool Publish(string subject, ReadOnlySpan<byte> payload, Headers? headers = null, string? replyTo = null)
    {
        if (Server is null)
        {
            return false;
        }

        World.Usage.NotePublish(subject, payload);
        var block = headers is { Count: > 0 } ? headers.Encode() : [];
        var target = replyTo is null ? subject : $"{subject} {replyTo}";
        SendLine(block.Length > 0 ? $"HPUB {target} {block.Length} {block.Length + payload.Length}" : $"PUB {target} {payload.Length}", headers, payload);
        _wire!.Send(block);
        _wire.Send(payload);
        _wire.Send("\r\n"u8);
        return true;
    }

    /// <summary>Subscribes until the result is disposed of.</summary>
    public NatsSubscription Subscribe(string subject, Action<NatsMessage> received, string? queue = null)
    {
        var id = ++_numbers;
        _subscriptions[id] = new NatsSubscription($"SUB {subject} {(queue is null ? "" : $"{queue} ")}{id}", received, () => Unsubscribe(id));
        SendLine(_subscriptions[id].Line);
        return _subscriptions[id];
    }

    /// <summary>Sends all subscriptions again. The server passes over those that it has.</summary>
    public void Resubscribe() => _subscriptions.Values.ToList().ForEach(subscription => SendLine(subscription.Line));

    /// <summary>Sends a request, after a wait for a connection if there is none; null without an answer in time.</summary>
    public async Task<NatsMessage?> RequestAsync(string subject, byte[] payload, Headers? headers = null, TimeSpan? timeout = null)
    {
        if (!await WaitConnectedAsync(timeout ?? UsualTimeout))
        {
            return null;
        }

        var inbox = $"_INBOX.{Name}.answer.{++_numbers}";
        var answer = (_requests[inbox] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        Publish(subject, payload, headers, inbox);
        var isAnswered = await World.InTimeAsync(answer, timeout ?? UsualTimeout);
        _requests.Remove(inbox);
        return isAnswered ? await answer : null;
    }

    /// <summary>Waits until the server has read all that was sent; false if the connection ends first.</summary>
    public Task<bool> FlushAsync() => Server is null ? Task.FromResult(false) : PingAsync();

    /// <summary>Ends for good, in good order or like a crash.</summary>
    public async Task CloseAsync(bool isCrash = false)
    {
        IsClosed = true;
        if (isCrash)
        {
            _wire?.Reset();
        }
        else if (_wire is { } wire)
        {
            await wire.CloseAsync();
        }
    }

    private async Task KeepConnectedAsync()
    {
        while (!IsClosed && !World.Ended.IsCancellationRequested)
        {
            var server = _random.Pick(_servers());
            if (await (Login.WebSocketHeaders is { } headers
                ? Wire.OpenWebSocketAsync(World, server, new WebSocketFrames(_random), headers)
                : Wire.OpenAsync(World, server, Port.Clients)) is { } wire)
            {
                await ServeAsync(server, wire);
            }

            if (Login.IsForOneTry)
            {
                return;
            }

            await World.WaitAsync(_random.Seconds(0.05, 0.6), World.Ended);
        }
    }

    private async Task ServeAsync(Server server, Wire wire)
    {
        _hasHeard = false;
        using var pinging = Login.IsForOneTry ? null : World.Time.CreateTimer(_ => CheckPulse(wire), state: null, PingInterval, PingInterval);
        await wire.ReadAsync(bytes => Parse(server, wire, bytes));
        (Server, _wire) = (null, null);
        _connected = _connected.Task.IsCompleted ? new(TaskCreationOptions.RunContinuationsAsynchronously) : _connected;
        _requests.Values.ToList().ForEach(static request => request.TrySetResult(null));
        while (_pings.TryDequeue(out var ping))
        {
            ping.SetResult(false);
        }
    }

    /// <summary>Pings a quiet server, and gives up one that has not answered the ping before.</summary>
    private void CheckPulse(Wire wire)
    {
        if (IsClosed || (!_hasHeard && (_pings.Count > 0 || Server is null)))
        {
            wire.Reset();
        }
        else if (!_hasHeard)
        {
            _ = PingAsync();
        }

        _hasHeard = false;
    }

    private Task<bool> PingAsync()
    {
        var pong = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        _pings.Enqueue(pong);
        SendLine("PING");
        return pong.Task;
    }

    private void Unsubscribe(int id)
    {
        if (_subscriptions.Remove(id))
        {
            SendLine($"UNSUB {id}");
        }
    }

    private void SendLine(string line, Headers? headers = null, ReadOnlySpan<byte> payload = default)
    {
        if (_wire is not null)
        {
            World.Usage.NotePacket("NATS", line.Split(' ', 2)[0]);
            World.Usage.NoteHeaders(headers);
            Speak("sends", line, headers, payload);
            _wire.Send(Encoding.UTF8.GetBytes(line + "\r\n"));
        }
    }

    private void Speak(string verb, string line, Headers? headers, ReadOnlySpan<byte> payload)
    {
        if (World.Story.Spoken is not null && line is not ("PING" or "PONG"))
        {
            World.Story.Speak(Name, $"{verb} {line} {headers} {Ledger.Excerpt(payload)}");
        }
    }

    private int Parse(Server server, Wire wire, ReadOnlySpan<byte> bytes)
    {
        _hasHeard = true;
        var taken = 0;
        while (wire.IsOpen && bytes[taken..].IndexOf("\r\n"u8) is >= 0 and var length)
        {
            var (line, start) = (Encoding.UTF8.GetString(bytes.Slice(taken, length)), taken + length + 2);
            var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (words[0] is not ("MSG" or "HMSG"))
            {
                taken = start;
                OnLine(server, wire, words[0], line);
                continue;
            }

            var (total, hasHeaders) = (Number(words[^1]), words[0] == "HMSG");
            if (bytes.Length < start + total + 2)
            {
                break;
            }

            var headerBytes = hasHeaders ? Number(words[^2]) : 0;
            var message = new NatsMessage(
                words[1],
                words.Length == (hasHeaders ? 6 : 5) ? words[3] : null,
                Headers.Parse(bytes.Slice(start, headerBytes)),
                bytes[(start + headerBytes)..(start + total)].ToArray());
            taken = start + total + 2;
            World.Usage.NoteHeaders(message.Headers);
            Speak("gets", line, message.Headers, message.Payload);
            _subscriptions.GetValueOrDefault(Number(words[2]))?.Received(message);
        }

        return taken;

        static int Number(string word) => int.Parse(word, CultureInfo.InvariantCulture);
    }

    private void OnLine(Server server, Wire wire, string verb, string line)
    {
        switch (verb)
        {
            case "INFO" when _wire is null && !IsClosed:
                _wire = wire;
                LogIn(line[verb.Length..]);
                break;
            case "PONG":
                _pings.Dequeue().SetResult(true);
                if (Server is null)
                {
                    Speak("is connected to", server.Name, headers: null, []);
                    (Server, Connections, ConnectedAt) = (server, Connections + 1, World.Now);
                    _connected.TrySetResult();
                }

                break;
            case "PING":
                SendLine("PONG");
                break;
            case "-ERR":
                Speak("gets", line, headers: null, []);
                break;
            case "INFO":
                break;
            default:
                World.Ledger.Report("client: gets a line that is not of the protocol", $"{Name} at {server}: {line}");
                break;
        }
    }

    private void LogIn(string info)
    {
        var connect = new JsonObject { ["verbose"] = false, ["protocol"] = 1, ["headers"] = true, ["no_responders"] = true, ["name"] = Name };
        if (Login.User is not null)
        {
            (connect["user"], connect["pass"]) = (Login.User, Login.Password);
        }

        Login.Prove?.Invoke(connect, (string)JsonNode.Parse(info)!["nonce"]!);
        SendLine($"CONNECT {connect.ToJsonString()}");
        Resubscribe();
        _ = PingAsync();
    }
}

/// <summary>A subscription, which outlives connections.</summary>
public sealed class NatsSubscription(string line, Action<NatsMessage> received, Action end) : IDisposable
{
    internal string Line => line;

    internal Action<NatsMessage> Received => received;

    public void Dispose() => end();
}
