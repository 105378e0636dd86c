using System.Globalization;
using System.Text;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Clients;

/// <summary>One client from INFO to the last byte: admits it, serves it, and ends the connection in order.</summary>
internal sealed partial class ClientSession : IDisposable
{
    /// <summary>How long a closing connection waits for outstanding answers, and for the client to close its side.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ClientServices _services;
    private readonly LivenessTimer _liveness;
    private readonly ConnectionLogin _login;
    private readonly IClientOperationParser _parser;

    public ClientSession(ClientConnection connection, IConnectionTransport transport, ClientServices services, IClientDialects? dialects = null)
    {
        Connection = connection;
        _services = services;
        Dialects = dialects;
        var dialect = connection.Dialect = connection.Options.MqttClient is null ? null : dialects?.Open(this);
        _parser = dialect ?? CreateParser();
        Reader = new ConnectionReader(connection, transport, _parser, services) { Sequel = dialect };
        _liveness = new LivenessTimer(connection, () => LivenessLimits.OfClients(services.Options, connection.IsWebSocket), services.Time);
        _login = new ConnectionLogin(connection, services.Logins);
        connection.Session = this;
    }

    public ClientConnection Connection { get; }

    public ConnectionReader Reader { get; }

    public ClientServices Services => _services;

    /// <summary>The other protocol that this server speaks; null for none.</summary>
    public IClientDialects? Dialects { get; }

    public bool IsAuthenticated => _login.IsAccepted;

    /// <inheritdoc cref="Authenticator.TakesGuests"/>
    public bool TakesGuests => _login.TakesGuests;

    /// <inheritdoc cref="ConnectionLogin.IsRefused"/>
    public bool IsRefused => _login.IsRefused;

    /// <summary>Whether messages may have headers.</summary>
    public bool TakesHeaders => !_services.Options.NoHeaderSupport;

    /// <inheritdoc cref="ConnectionLogin.Gate"/>
    public Lock RightsGate => _login.Gate;

    private string UserName => string.IsNullOrEmpty(Connection.Options.Login) ? "N/A" : Connection.Options.Login;

    /// <summary>Serves the client until either side ends the connection. An empty INFO line means that the client was greeted already.</summary>
    public async Task RunAsync(ReadOnlyMemory<byte> infoLine)
    {
        var writing = Connection.RunWriterAsync();
        var isAdmitted = await _services.Registry.TryAddAsync(Connection, _services.Options.MaxClients, _services.Time);

        // Read the settings only after registering, or the client could start with the old settings and miss a reload.
        _login.Begin();
        TakeSettings();
        if (!infoLine.IsEmpty)
        {
            Connection.Dispatcher.Append(Connection, infoLine.Span);
        }

        Connection.Dispatcher.Flush();
        LogConnected(_services.Logger, Connection);
        if (isAdmitted)
        {
            if (Connection.Dialect is { } dialect)
            {
                dialect.Begin();
            }
            else
            {
                _liveness.Start(awaitConnect: !IsAuthenticated);
            }

            await Reader.RunAsync();
            _login.Leave();
            _services.Registry.GiveRoom(Connection);
        }
        else
        {
            _services.Registry.Refusals.Count(Refusal.MaxConnections);
            LogFull(_services.Logger, Connection, _services.Options.MaxClients);
            Connection.Fail(ProtocolError.MaxConnectionsExceeded);
        }

        _liveness.Dispose();
        await EndAsync(writing);
    }

    /// <summary>Ends the connection for a server shutdown, leaving none of the client's requests unanswered. Any thread.</summary>
    /// <param name="hasOthers">Whether the client can go to another server.</param>
    public async Task DismissAsync(bool hasOthers)
    {
        if (hasOthers && Connection.Dialect is null)
        {
            await SendElsewhereAsync();
        }
        else if (Connection.StreamingState is IOpenRequests requests)
        {
            // Most clients wait for an answer before they send more, so close right after the answer.
            await GiveTimeAsync(requests.WhenAnsweredAsync(), Timeout);
        }

        Connection.CloseAfterFlush(ClosedReason.ServerShutdown);
        await _ended.Task;
    }

    public void Dispose()
    {
        _liveness.Dispose();
        _login.Dispose();
        Connection.Dialect?.Dispose();
        _ended.TrySetResult();
    }

    /// <summary>Applies the current settings to the client. Any thread.</summary>
    public void TakeSettings()
    {
        _login.CheckPinnedKey();
        _login.JudgeAgain();
        LimitParser();
    }

    /// <summary>Logs the client in. While a check is <paramref name="pending"/> there is no verdict, and the same options are offered again after it.</summary>
    public ProtocolError Authenticate(ConnectOptions options, out Task? pending)
    {
        (var error, pending, var isAsking) = _login.Judge(options);
        if (isAsking)
        {
            _liveness.OnAsked();
        }

        if (error == ProtocolError.None)
        {
            LimitParser();
            _liveness.OnConnected();
            _services.Registry.OnLoggedIn(Connection);
        }

        return error;
    }

    public void OnPong() => _liveness.OnPong();

    /// <summary>Starts sending INFO updates to the client, beginning with one that names its account.</summary>
    public void BeginUpdates()
    {
        Connection.TakesInfo = true;
        _services.Description.Welcome(Connection);
    }

    public ProtocolError CheckSubscribe(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, ReadOnlySpan<byte> sid)
    {
        var options = _services.Options;
        var isForbidden = SubjectRules.IsReservedQueueGroup(queueGroup)
            || (Connection.Permissions is { } permissions && !permissions.AllowSubscribe(subject, queueGroup));
        if (isForbidden)
        {
            return ProtocolError.SubscriptionViolation;
        }

        var maxCount = Math.Min(Connection.Account.Limits.MaxSubscriptions ?? int.MaxValue, Connection.UserLimits?.MaxSubscriptions ?? int.MaxValue);
        if (options.MaxSubscriptions > 0)
        {
            maxCount = Math.Min(maxCount, options.MaxSubscriptions);
        }

        if (maxCount < int.MaxValue && Connection.Subscriptions.Count >= maxCount)
        {
            CountLimit("max_subscriptions", maxCount == Connection.Account.Limits.MaxSubscriptions);
            return ProtocolError.MaxSubscriptionsExceeded;
        }

        var isTooDeep = options.MaxSubscriptionTokens > 0 && SubjectRules.CountTokens(subject) > options.MaxSubscriptionTokens;
        if (isTooDeep)
        {
            return ProtocolError.TooManyTokens;
        }

        return SubjectRules.IsValid(subject) || Connection.Subscriptions.Contains(sid) ? ProtocolError.None : ProtocolError.InvalidSubject;
    }

    /// <summary>Sends the client a permissions violation for publishing to the subject, and logs it.</summary>
    public void RefusePublish(ReadOnlySpan<byte> subject)
    {
        if (Connection.Dialect is { } dialect)
        {
            dialect.RefusePublish();
        }
        else
        {
            Connection.Dispatcher.Append(Connection, ProtocolErrors.PublishViolationLine(subject));
        }

        LogPublishViolation(_services.Logger, Connection, UserName, "Subject", GoQuote.Quote(subject));
    }

    /// <summary>Sends the client a permissions violation for using the reply subject, and logs it.</summary>
    public void RefuseReply(ReadOnlySpan<byte> replyTo)
    {
        Connection.Dispatcher.Append(Connection, ProtocolErrors.ReplyViolationLine(replyTo));
        LogPublishViolation(_services.Logger, Connection, UserName, "Reply", GoQuote.Quote(replyTo));
    }

    /// <summary>Sends the client a permissions violation for the subscription, and logs it.</summary>
    public void RefuseSubscribe(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, ReadOnlySpan<byte> sid)
    {
        Connection.Dispatcher.Append(Connection, ProtocolErrors.SubscriptionViolationLine(subject, queueGroup));
        var queue = queueGroup.IsEmpty ? "" : $", Queue: {GoQuote.Quote(queueGroup)}";
        LogSubscriptionViolation(_services.Logger, Connection, UserName, GoQuote.Quote(subject), queue, Encoding.UTF8.GetString(sid));
    }

    /// <summary>Sends the requester a no-responders status, if one of its own subscriptions matches the reply subject.</summary>
    public void SendNoResponders(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo)
    {
        foreach (var subscription in Connection.Dispatcher.MatchAsWritten(replyTo).Plain)
        {
            if (!ReferenceEquals(subscription.Connection, Connection))
            {
                continue;
            }

            var block = ServerWriter.NoRespondersOn(subject);
            var sizes = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $" {block.Length} {block.Length}\r\n"));
            Connection.Dispatcher.Append(Connection, [.. "HMSG "u8, .. replyTo, (byte)' ', .. subscription.Sid, .. sizes, .. block, .. "\r\n"u8]);
            return;
        }
    }

    private void CountLimit(string limit, bool isReached)
    {
        if (isReached)
        {
            Connection.Account.Counts.Count(Connection.Account.Name, limit);
        }
    }

    private void LimitParser()
    {
        var options = _services.Options;
        _parser.Limit(options.MaxControlLineBytes, Connection.LimitPayload(options.MaxPayloadBytes));
    }

    private IClientOperationParser CreateParser()
    {
        var commands = new ClientCommands(this);
        return Connection.Trace is { } trace
            ? new ClientOperationParser<TracingCommands>(_services.Options, new TracingCommands(commands, trace))
            : new ClientOperationParser<ClientCommands>(_services.Options, commands);
    }

    private async Task EndAsync(Task writing)
    {
        var reason = Connection.ClosedReason ?? ClosedReason.ClientClosed;
        if (reason is ClosedReason.SlowConsumerPendingBytes or ClosedReason.SlowConsumerWriteDeadline)
        {
            LogSlowConsumer(_services.Logger, Connection, ClosedReasons.Text(reason));
        }

        CountLimit("max_payload", reason == ClosedReason.MaxPayloadExceeded && Connection.Account.Limits.MaxPayloadBytes < _services.Options.MaxPayloadBytes);
        LogClosed(_services.Logger, Connection, ClosedReasons.Text(reason));
        if (reason == ClosedReason.ServerShutdown && Connection.StreamingState is IOpenRequests requests)
        {
            await GiveTimeAsync(requests.WhenAnsweredAsync(), Reader.Departure is null ? Timeout : Timeout + ConnectionReader.MoveTimeout);
        }

        string[] subjects = [.. Connection.Subscriptions.Snapshot().Select(static one => Encoding.UTF8.GetString(one.Subject))];
        if (Connection.Dialect is { } dialect)
        {
            await dialect.EndAsync(reason);
        }

        await Connection.EndAsync(writing, _services.Options.WriteDeadline, _services.Time);
        _services.Registry.Remove(Connection, new ClosedConnection(
            Connection.Id, Connection.Account.Name, Connection.RemoteEndPoint, Connection.Transport.Encryption, Connection.Options, Connection.Statistics,
            ConnectionTotals.Of(Connection), Connection.LastActivity, subjects, reason));
    }

    /// <summary>
    /// Moves the client to another server. A client that waits for an answer sends nothing that the disconnect could lose, so the answer is held back
    /// until the client is at the next server.
    /// </summary>
    private async Task SendElsewhereAsync()
    {
        var departure = Reader.BeginDeparture();
        var isActive = Moment.ReadMonotonic(_services.Time) - Connection.Statistics.LastUse < Timeout;
        if (isActive && Connection.StreamingState is IOpenRequests requests)
        {
            await requests.WhenWaitingAsync(Timeout / 2, _services.Time);
        }

        Connection.Subscriptions.Close();
        await Connection.EndOutputAsync(ClosedReason.ServerShutdown, Timeout, _services.Time);
        departure.TrySetResult();
        await GiveTimeAsync(Connection.Closing, Timeout);
    }

    private async Task GiveTimeAsync(Task task, TimeSpan timeout) =>
        await task.WaitAsync(timeout, _services.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}

/// <summary>Requests of one connection that are answered by another part of this server.</summary>
public interface IOpenRequests
{
    /// <summary>Completes once every request received so far is answered or abandoned.</summary>
    Task WhenAnsweredAsync();

    /// <summary>Completes when the client is idle waiting for an answer, makes no requests or will never wait; at the latest when the time is up.</summary>
    Task WhenWaitingAsync(TimeSpan timeout, TimeProvider time);
}
