using System.Diagnostics.CodeAnalysis;
using System.Text;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Logins;

/// <summary>
/// Authenticates a connection of any protocol, and gives it its account, limits and permissions. A client may log in again as another user, and is checked
/// again when the users change.
/// </summary>
internal sealed partial class ConnectionLogin(ILoginConnection connection, LoginServices services) : IDisposable
{
    private Authenticator? _authenticator;
    private LoginAttempt? _judged;
    private bool _verdict;
    private LoginTimer? _timer;
    private UserSeat? _seat;
    private ConnectionPermissions? _permissions;
    private bool _hasLeft;

    /// <summary>The settings by which the client's key was checked last. They outlast the pushes of accounts, which may be frequent.</summary>
    private TlsHandshake? _tls;

    /// <summary>The auth callout's answer about the client; null if the server decided itself.</summary>
    private CalloutAnswer? _answer;

    /// <summary>The auth callout's answer about credentials that have no verdict yet.</summary>
    private CalloutAnswer? _offered;

    public bool IsAccepted { get; private set; }

    /// <summary>Whether the client's CONNECT was refused, and the log has the reason.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>Authenticator of the current users.</summary>
    private Authenticator Users => services.Settings.Now.Authenticators.For(connection.Options);

    /// <inheritdoc cref="Authenticator.TakesGuests"/>
    public bool TakesGuests => Users.TakesGuests;

    /// <summary>Held while the client's permissions change, and by callers that check a permission and act on the result.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Called once, when the client is registered; from then on the client is notified of changed settings.</summary>
    public void Begin()
    {
        lock (Gate)
        {
            IsAccepted = !Users.NeedsConnect;
        }
    }

    /// <summary>
    /// Checks the client's credentials. For a slow comparison or an auth callout there is no verdict yet: the caller waits, and then offers the same
    /// credentials again.
    /// </summary>
    public LoginVerdict Judge(ConnectOptions options)
    {
        lock (Gate)
        {
            var proved = connection.Options;
            var verdict = Decide(options);
            if (verdict.Pending is not null && IsAccepted)
            {
                // Until the verdict the client is who it was. A reload would otherwise give it the rights of the user that it claims to be.
                connection.Options = proved;
            }

            return verdict;
        }
    }

    /// <summary>
    /// Checks an accepted client against the current users. As in nats-server, a client whose user was removed or moved to another account is closed
    /// without an error line. The user's rules apply at once, even if comparing the password is slow. Any thread.
    /// </summary>
    public void JudgeAgain()
    {
        lock (Gate)
        {
            var authenticator = Users;
            if (!IsAccepted || connection.IsClosed || ReferenceEquals(authenticator, _authenticator))
            {
                return;
            }

            if (_authenticator is { } before && authenticator.IsSameFor(connection.AccountName, before)
                && (_answer is null || authenticator.IsSameFor(_answer.Question.Account, before)))
            {
                // Only another account was updated, so this client's login still holds.
                _authenticator = authenticator;
                return;
            }

            if (_answer is null)
            {
                connection.Options = authenticator.Identify(connection.Options, connection.Transport.Certificate);
            }

            var attempt = CheckProxy(authenticator, _answer is { } answer ? FindAgain(authenticator, answer) : Find(authenticator, connection.Options));
            if (attempt is not null && (attempt.Account != connection.AccountName || IsToBeAsked(authenticator, attempt)))
            {
                SendAway(ProtocolError.None, "The user has moved to another account, or needs the auth callout now");
            }
            else if (attempt is not null && IsUndecided(attempt) && (attempt.Rules?.Permissions ?? new()).AreSameAs(_permissions?.Granted ?? new()))
            {
                // Other permissions need the verdict first, or the former password would have them meanwhile. Then the reload waits for it.
                Take(attempt, authenticator);
                _ = VerifyAgainAsync(attempt, authenticator);
            }
            else if (attempt is not null && (IsUndecided(attempt) ? authenticator.Verify(attempt) : IsTrue(attempt)))
            {
                Become(attempt, authenticator);
            }
            else
            {
                var isUnknown = attempt is null && !string.IsNullOrEmpty(connection.Options.Login);
                var refused = attempt is null ? new RefusedAttempt(authenticator.Explain(connection.Options)) : attempt as RefusedAttempt ?? Disprove(attempt);
                SendAway(isUnknown ? ProtocolError.None : refused.Notice, refused.Reason);
            }
        }
    }

    /// <summary>Closes an encrypted client whose key is no longer pinned, also before its login. Any thread.</summary>
    public void CheckPinnedKey()
    {
        lock (Gate)
        {
            var tls = services.Settings.Now.FindTls(connection.Options);
            if (tls == _tls || connection.Transport.Encryption is null || connection.IsClosed)
            {
                return;
            }

            _tls = tls;
            if (tls?.RefuseKey(connection.Transport.PeerCertificate) is { } reason)
            {
                SendAway(ProtocolError.AuthorizationViolation, reason);
            }
        }
    }

    /// <summary>Gives the connection's place to another one of its user. Nothing is read from it afterwards.</summary>
    public void Leave()
    {
        lock (Gate)
        {
            _seat?.Leave();
            (_seat, _hasLeft) = (null, true);
        }
    }

    public void Dispose()
    {
        Leave();
        _timer?.Dispose();
    }

    /// <summary>The refusal of an attempt whose credentials are false.</summary>
    private static RefusedAttempt Disprove(LoginAttempt attempt) =>
        new(attempt is PasswordAttempt ? "Wrong password or token" : "Wrong signature") { Account = attempt.Account };

    private static string Quote(string? text) => GoQuote.Quote(Encoding.UTF8.GetBytes(text ?? ""));

    private LoginVerdict Decide(ConnectOptions options)
    {
        // A second CONNECT builds on the options of the first.
        options = options with { IsOfCallout = false };
        var authenticator = Users;
        connection.Options = authenticator.Identify(options, connection.Transport.Certificate);
        var attempt = Find(authenticator, connection.Options);
        if (TryStartCheck(attempt, out var check))
        {
            return new(ProtocolError.Undecided, check);
        }

        var lacksProxy = RefuseWithoutProxy(authenticator, connection.Options, attempt) is not null;
        attempt = attempt is null ? new RefusedAttempt(authenticator.Explain(connection.Options))
            : attempt is RefusedAttempt || IsTrue(attempt) ? attempt
            : Disprove(attempt);
        attempt = CheckOperator(authenticator, attempt);
        var question = lacksProxy ? null : authenticator.FindQuestion(options, connection.Options, attempt is RefusedAttempt ? null : attempt);
        if (question is not null && _offered?.Question != question)
        {
            return new(ProtocolError.Undecided, AskAsync(question), IsAsking: true);
        }

        if (question is not null && TryStartCheck(attempt = Find(authenticator, _offered!, claimed: attempt), out check))
        {
            return new(ProtocolError.Undecided, check);
        }

        (_answer, _offered) = (question is null ? null : _offered, null);
        attempt = CheckProxy(authenticator, question is null ? attempt : CheckOperator(authenticator, attempt));
        IsAccepted = attempt is not RefusedAttempt;
        if (attempt is RefusedAttempt refused)
        {
            IsRefused = true;
            services.Refusals.Count(Refusal.Login);
            Log(refused);
            return new(ProtocolError.AuthorizationViolation);
        }

        var account = services.Accounts.GetOrAdd(attempt.Account);
        if (!TrySit(attempt, isAdmitted: false))
        {
            (IsAccepted, IsRefused) = (false, true);
            services.Refusals.Count(Refusal.MaxConnections);
            LogUserFull(services.Logger, connection, Quote(attempt.Identity), Quote(account.Name), attempt.Limits?.MaxConnections);
            return new(ProtocolError.MaxConnectionsExceeded);
        }

        if (!connection.TryJoin(account))
        {
            IsAccepted = false;
            services.Refusals.Count(Refusal.MaxConnections);
            return new(ProtocolError.MaxAccountConnectionsExceeded);
        }

        services.Accounts.Arrivals.Note(account);

        // A new login may not answer the requests that the one before has received.
        _permissions = null;
        Become(attempt, authenticator);
        return new(ProtocolError.None);
    }

    private LoginAttempt? Find(Authenticator authenticator, ConnectOptions connect) => authenticator.OperatorUsers is { } users
        ? users.Find(connect, connection.Transport.Nonce, connection.RemoteEndPoint?.Address, services.Time.GetUtcNow().ToUnixTimeSeconds())
        : authenticator.Find(connect, connection.Transport.Nonce);

    /// <summary>
    /// Checks the callout's answer. With an operator the service is asked only about a client with a valid JWT, so the answer holds no longer than that JWT.
    /// </summary>
    private LoginAttempt Find(Authenticator authenticator, CalloutAnswer answer, LoginAttempt? claimed)
    {
        var attempt = authenticator.Find(answer, connection.RemoteEndPoint?.Address, services.Time.GetUtcNow().ToUnixTimeSeconds());
        return (attempt, authenticator.OperatorUsers is null ? null : claimed) switch
        {
            (RefusedAttempt refused, _) => refused with { Reason = $"Auth callout in account {answer.Question.Account}: {refused.Reason}" },
            (_, RefusedAttempt refused) => refused with { Account = attempt.Account },
            (_, { End: { } end }) when attempt.End is null || end.Time < attempt.End.Time => attempt with { End = end },
            _ => attempt,
        };
    }

    /// <summary>Checks the callout's answer again, and the user that the client had claimed to be before the callout renamed it.</summary>
    private LoginAttempt FindAgain(Authenticator authenticator, CalloutAnswer answer)
    {
        var connect = authenticator.Identify(answer.Question.Client, connection.Transport.Certificate);
        var claimed = Find(authenticator, connect);
        return RefuseWithoutProxy(authenticator, connect, claimed) is { } refused
            ? refused with { Account = connection.AccountName }
            : Find(authenticator, answer, claimed);
    }

    /// <summary>Refuses a user that lacks the proxy that it needs, for which an auth callout cannot stand in. Null for any other.</summary>
    private RefusedAttempt? RefuseWithoutProxy(Authenticator authenticator, ConnectOptions connect, LoginAttempt? attempt) =>
        attempt?.NeedsProxy ?? authenticator.NeedsProxy(connect)
            ? CheckProxy(authenticator, attempt ?? LoginAttempt.OfAnybody with { NeedsProxy = true }) as RefusedAttempt
            : null;

    private LoginAttempt CheckOperator(Authenticator authenticator, LoginAttempt attempt) =>
        authenticator.OperatorUsers?.CheckOperator(attempt, services.Time.GetUtcNow().ToUnixTimeSeconds()) ?? attempt;

    [return: NotNullIfNotNull(nameof(attempt))]
    private LoginAttempt? CheckProxy(Authenticator authenticator, LoginAttempt? attempt) =>
        connection.Transport.IsInProcess ? attempt : authenticator.CheckProxy(attempt, connection.Options, connection.Transport.Nonce);

    private void Log(RefusedAttempt refused) => LogRefused(
        services.Logger, connection, Quote(connection.Options.Login),
        refused.Account == AccountNames.Global ? "" : $", Account {Quote(refused.Account)}", refused.Reason);

    /// <summary>Whether a client that was admitted without the auth callout would now need the callout's approval.</summary>
    private bool IsToBeAsked(Authenticator authenticator, LoginAttempt attempt) => _answer is null && attempt is not RefusedAttempt
        && authenticator.FindQuestion(connection.Options, connection.Options, attempt) is not null;

    /// <summary>Starts a slow password check or an account lookup if one is needed. True if it did.</summary>
    private bool TryStartCheck(LoginAttempt? attempt, [NotNullWhen(true)] out Task? check)
    {
        check = null;
        if (attempt is not null && IsUndecided(attempt))
        {
            check = VerifyAsync(attempt);
            return true;
        }

        return attempt is RefusedAttempt { MayChange: true } && services.Accounts.Source is { } source && source.TryFetch(attempt.Account, out check);
    }

    private async Task AskAsync(CalloutQuestion question)
    {
        var answer = await services.Callouts.AskAsync(question, connection);
        lock (Gate)
        {
            _offered = answer;
        }
    }

    private bool IsUndecided(LoginAttempt attempt) => attempt.IsSlow && !IsJudged(attempt);

    private bool IsTrue(LoginAttempt attempt) => IsJudged(attempt) ? _verdict : attempt.IsTrue();

    private bool IsJudged(LoginAttempt attempt) => attempt.Question == _judged?.Question;

    private async Task VerifyAsync(LoginAttempt attempt)
    {
        var verdict = await services.PasswordChecks.VerifyAsync(attempt, () => connection.IsClosed);
        lock (Gate)
        {
            (_judged, _verdict) = (attempt, verdict);
        }
    }

    /// <summary>Verifies the password again. If the check itself fails, the password counts as wrong.</summary>
    private async Task VerifyAgainAsync(LoginAttempt attempt, Authenticator authenticator)
    {
        var verdict = false;
        try
        {
            verdict = await services.PasswordChecks.VerifySharedAsync(attempt);
        }
        catch (Exception failure)
        {
            LogNotCompared(services.Logger, failure, connection);
        }

        lock (Gate)
        {
            // The users may have changed once more meanwhile.
            if (!ReferenceEquals(authenticator, _authenticator))
            {
                return;
            }

            (_judged, _verdict) = (attempt, verdict);
            if (!verdict && !connection.IsClosed)
            {
                SendAway(ProtocolError.AuthorizationViolation, Disprove(attempt).Reason);
            }
        }
    }

    /// <summary>Disconnects the client when its login expires.</summary>
    private void End(ProtocolError notice)
    {
        lock (Gate)
        {
            if (IsAccepted && !connection.IsClosed)
            {
                SendAway(notice, "The login has expired");
            }
        }
    }

    /// <summary>
    /// Closes the client, which may do nothing more; operations that it has already sent are ignored. Without a notice, no error line is sent.
    /// </summary>
    private void SendAway(ProtocolError notice, string reason)
    {
        IsAccepted = false;
        Log(new RefusedAttempt(reason) { Account = connection.AccountName });
        connection.Dismiss(notice);
    }

    /// <summary>Applies this user's rules from now on. Subscriptions that the rules forbid end; the others continue.</summary>
    private void Become(LoginAttempt attempt, Authenticator authenticator)
    {
        (_judged, _verdict) = (attempt, true);
        connection.Options = attempt.Rename(connection.Options) with { Labels = attempt.Labels };
        connection.Name(attempt.Identity);
        if (attempt.End is not null)
        {
            _timer ??= new LoginTimer(services.Time, End);
        }

        _timer?.Set(attempt.End);
        Take(attempt, authenticator);
    }

    private void Take(LoginAttempt attempt, Authenticator authenticator)
    {
        _authenticator = authenticator;
        TrySit(attempt, isAdmitted: true);
        connection.Limit(attempt.Limits, _seat);

        // The domain is a leaf's only way to this JetStream, and as in nats-server its permissions name it so.
        var domain = connection.Options.IsLeaf ? null : services.Settings.Options.JetStream.Domain;
        _permissions = attempt.Rules is { } rules ? new ConnectionPermissions(rules, services.Time, _permissions, domain) : null;
        connection.Restrict(_permissions);
    }

    /// <summary>Counts the connection among those of its user, if they share limits. False if there are too many, unless it is admitted already.</summary>
    private bool TrySit(LoginAttempt attempt, bool isAdmitted)
    {
        UserSeat? seat = null;
        if (!_hasLeft && attempt.Limits is { } limits and not { MaxConnections: null, MaxMessagesPerSecond: null, MaxBytesPerSecond: null })
        {
            var users = services.Accounts.GetOrAdd(attempt.Account).LimitedUsers;
            if (_seat is { } own && own.IsOf(users, attempt.Identity) && own.Limits == limits)
            {
                return true;
            }

            if ((seat = users.TryEnter(attempt.Identity, limits, connection.Options.MqttClient, isAdmitted)) is null)
            {
                return false;
            }
        }

        _seat?.Leave();
        _seat = seat;
        return true;
    }

    [LoggerMessage(1008, LogLevel.Error, "{Connection} - authentication error - User {User}{Account}: {Reason}")]
    private static partial void LogRefused(ILogger logger, ILoginConnection connection, string user, string account, string reason);

    [LoggerMessage(1062, LogLevel.Error, "{Connection} - User {User}, Account {Account}: the user has its max_connections of {Limit} already")]
    private static partial void LogUserFull(ILogger logger, ILoginConnection connection, string user, string account, int? limit);

    [LoggerMessage(1009, LogLevel.Error, "{Connection} - authentication error: comparing the password failed")]
    private static partial void LogNotCompared(ILogger logger, Exception failure, ILoginConnection connection);
}

/// <summary>The result of offering credentials.</summary>
/// <param name="Error">None for a login that is accepted; <see cref="ProtocolError.Undecided"/> until <paramref name="Pending"/> has completed.</param>
/// <param name="Pending">The check that is under way; null once there is a verdict.</param>
/// <param name="IsAsking">Whether that check is an auth callout, whose own timeout takes the place of the one for sending credentials.</param>
internal readonly record struct LoginVerdict(ProtocolError Error, Task? Pending = null, bool IsAsking = false);
