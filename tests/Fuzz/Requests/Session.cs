using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using Bayou.Fuzz.Runs;
using Bayou.TestKit.Nats;

namespace Bayou.Fuzz.Requests;

/// <summary>The connections of a round. Sends requests as they are, and sees to it that each gets its answers.</summary>
internal sealed class Session(Servers servers, TimeSpan timeout) : IAsyncDisposable
{
    private readonly Dictionary<(int Server, bool IsOfSystem), NatsConnection> _connections = [];
    private readonly List<Exchange> _open = [];
    private readonly string _inbox = TestKit.UniqueName.Inbox();
    private readonly ConcurrentQueue<byte[]> _backup = new();
    private NatsConnection? _listener;
    private int _count;

    /// <summary>Steps and exchanges, in their order.</summary>
    public List<object> History { get; } = [];

    public List<Finding> Findings { get; } = [];

    /// <summary>The last backup that a server has sent, as far as it has come.</summary>
    public byte[] Backup => [.. _backup.SelectMany(static chunk => chunk)];

    /// <summary>Sends a request without waiting for its answer.</summary>
    public async Task<Exchange> SendAsync(Request request)
    {
        var (exchange, inbox) = (new Exchange(request, await ConnectAsync(request.Server, request.IsOfSystem)), $"{_inbox}.{++_count}");
        History.Add(exchange);
        _open.Add(exchange);
        if (request.Subject.StartsWith(Request.Api + "STREAM.SNAPSHOT.", StringComparison.Ordinal))
        {
            _backup.Clear();
        }

        var sizes = $"{(request.Headers.Length > 0 ? $"{request.Headers.Length} " : "")}{request.Headers.Length + request.Payload.Length}";
        try
        {
            // A subscription for each, since a pulled message comes under its own subject.
            exchange.Connection.Subscribe(inbox + ".>", exchange.Take);
            var line = $"{(request.Headers.Length > 0 ? "HPUB" : "PUB")} {request.Subject} {inbox}.{request.ReplyEnd} {sizes}";
            exchange.Connection.Send(Encoding.Latin1.GetBytes($"{line}\r\n{request.Headers}{request.Payload}\r\n"));
        }
        catch (SocketException)
        {
            await exchange.Connection.Closed.WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return exchange;
    }

    public async Task<Exchange> AskAsync(Request request)
    {
        var exchange = await SendAsync(request);
        await AwaitAsync(exchange);
        return exchange;
    }

    /// <summary>Repeats a request for as long as the server says that it cannot serve it yet.</summary>
    public async Task<Exchange> InsistAsync(Request request)
    {
        using var deadline = new CancellationTokenSource(timeout);
        while (true)
        {
            var exchange = await AskAsync(request);
            if (exchange.Answer.IsCompleted && !exchange.IsPutOff)
            {
                return exchange;
            }

            if (deadline.IsCancellationRequested)
            {
                throw new FindingException(new($"{exchange.Operation} stays unavailable", exchange.ToString()) { IsFatal = true });
            }

            History.Remove(exchange);
            await Task.Delay(200);
        }
    }

    /// <summary>Waits for all answers that are owed, and closes the connections.</summary>
    public async Task SettleAsync()
    {
        foreach (var exchange in _open)
        {
            await AwaitAsync(exchange);
        }

        _open.Clear();
        await DisposeAsync();
    }

    /// <summary>The connection to a server. The first one also takes what consumers push, what streams republish, and backups.</summary>
    public async Task<NatsConnection> ConnectAsync(int server, bool isOfSystem = false)
    {
        if (_connections.TryGetValue((server, isOfSystem), out var known) && !known.Closed.IsCompleted)
        {
            return known;
        }

        if (_connections.Remove((server, isOfSystem), out var closed))
        {
            await CloseAsync(closed);
        }

        try
        {
            var connection = await servers.ConnectAsync(server, user: isOfSystem ? ServerSetup.SystemUser : ServerSetup.User);
            if (!isOfSystem && _listener?.Closed.IsCompleted != false)
            {
                _listener = connection;
                connection.Subscribe("push.*", static _ => { });
                connection.Subscribe("out.>", static _ => { });
                connection.Subscribe("backup.*", chunk => _backup.Enqueue(chunk.Payload));
            }

            return _connections[(server, isOfSystem)] = connection;
        }
        catch (Exception exception) when (exception is SocketException or IOException or TimeoutException)
        {
            throw new FindingException(new("a server takes no connection", exception.Message) { IsFatal = true });
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections.Values)
        {
            await CloseAsync(connection);
        }

        _connections.Clear();
    }

    /// <summary>A server may close the connection of a client that cannot read all that its consumers send, and no other.</summary>
    private async Task CloseAsync(NatsConnection connection)
    {
        if (connection.Closed.Exception?.InnerException is { } unreadable)
        {
            Findings.Add(new("the server sent what is not the protocol", Finding.Show(unreadable.Message)));
        }
        else if (connection.Closed.IsCompleted && !servers.Logs.Contains("Slow Consumer", StringComparison.Ordinal))
        {
            Findings.Add(new("a connection was closed", string.Join('\n', connection.Errors)));
        }

        await connection.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>A publish whose leader was lost gets no answer. On a busy machine that happens without a restart.</summary>
    private bool MayBeInDoubt(Exchange exchange) =>
        servers.Count > 1 && exchange.IsPublish && servers.Logs.Contains("they may be stored or not", StringComparison.Ordinal);

    private async Task AwaitAsync(Exchange exchange)
    {
        if (exchange.Request.Answers == Answers.Any || exchange.Answer.IsCompleted)
        {
            return;
        }

        await ((Task)Task.WhenAny(exchange.Answer, exchange.Connection.Closed).WaitAsync(timeout)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!exchange.Answer.IsCompleted && !exchange.Connection.Closed.IsCompleted && !MayBeInDoubt(exchange))
        {
            // Others may follow, and each would take the whole time limit.
            throw new FindingException(new($"no answer to {exchange.Operation}", exchange.ToString()) { IsFatal = true });
        }
    }
}
