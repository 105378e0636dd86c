using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Text;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using NATS.NKeys;

namespace Bayou.Gateway.Logins;

/// <summary>Decides which clients may log in, and as which user.</summary>
/// <param name="options">The configured users and credentials.</param>
/// <param name="accounts">Accounts of an operator; null for none.</param>
/// <param name="usersWithCertificates">The users that may use some kind of connection that maps certificates to users; null for none.</param>
internal sealed class Authenticator(GatewayOptions options, OperatorAccounts? accounts = null, IReadOnlySet<string>? usersWithCertificates = null)
{
    private readonly FrozenDictionary<string, Login> _users = options.Users.ToFrozenDictionary(
        static user => user.Name, user => Login.Of(user, RulesFor(user.Account, user.Permissions, options)), StringComparer.Ordinal);

    /// <summary>Rules for clients that do not log in as a listed user; null for no restrictions.</summary>
    private readonly UserRules? _rules = RulesFor(AccountNames.Global, new UserPermissions(), options);

    /// <summary>Users that an auth callout service admits; null if none is configured. An operator's accounts have their own services.</summary>
    private readonly CalloutUsers? _callouts = options.Callout is { } callout ? new CalloutUsers(options, callout) : null;

    /// <summary>User names by certificate subject; null if certificates are not mapped to users.</summary>
    private readonly ILookup<string, string>? _subjects = options is { Tls.MapUsers: true, Users.Count: > 0 } ? SubjectsOf(options.Users) : null;

    /// <summary>Users that may not use one of the two kinds of connections, TCP or WebSocket.</summary>
    private readonly HashSet<(string User, bool IsWebSocket)> _barred =
    [
        .. options.Users.Where(static user => !user.MayConnectPlainly).Select(static user => (user.Name, false)),
        .. options.Users.Where(static user => !user.MayUseWebSocket).Select(static user => (user.Name, true)),
    ];

    /// <summary>The same for the two kinds of connections of MQTT.</summary>
    private readonly HashSet<(string User, bool IsWebSocket)> _barredFromMqtt =
    [
        .. options.Users.Where(static user => !user.MayUseMqtt).Select(static user => (user.Name, false)),
        .. options.Users.Where(static user => !user.MayUseMqttOverWebSocket).Select(static user => (user.Name, true)),
    ];

    private readonly ConcurrentDictionary<LoginAttempt, bool> _verdicts = new();

    private readonly UserKey[] _proxies =
        [.. options.TrustedProxies.Select(static key => UserKey.TryParse(key) ?? throw new ArgumentException($"\"{key}\" is no public key of a proxy."))];

    /// <summary>The login of a connection that needs no credentials.</summary>
    public LoginAttempt OpenLogin { private get; init; } = LoginAttempt.OfAnybody;

    /// <summary>Whether clients must give credentials.</summary>
    public bool IsRequired => options.IsLoginRequired;

    /// <summary>Whether clients may log in with a token.</summary>
    public bool TakesToken => options.AuthToken is not null;

    /// <summary>Whether a client must send CONNECT before anything else: for its credentials, or for its proxy's signature.</summary>
    public bool NeedsConnect => IsRequired || options.IsProxyRequired;

    /// <summary>Whether clients are told to give credentials. They are not if a client without credentials is admitted anyway.</summary>
    public bool IsAskedFor => IsRequired && !options.IsOpen && !(options.NoAuthUser is { } guest && _users.ContainsKey(guest));

    /// <summary>Whether a client without credentials may get in, and no callout has to be asked first.</summary>
    public bool TakesGuests => !IsAskedFor && _callouts is null;

    /// <summary>Whether clients need a nonce to sign.</summary>
    public bool TakesSignatures { get; } = options.Operator.IsUsed || options.Users.Any(static user => user.IsKey);

    /// <summary>Authenticates clients in place of this class when there is an operator; otherwise null.</summary>
    public OperatorUsers? OperatorUsers { get; } = accounts is null ? null : new OperatorUsers(accounts, options.SystemAccount);

    private IReadOnlyList<string> TrustedProxies => options.TrustedProxies;

    /// <summary>
    /// Removes from a client's CONNECT the identities that this server does not verify: the nkey if no user has one, and the user name if certificates identify
    /// clients. In that case the client becomes the user of its certificate.
    /// </summary>
    public ConnectOptions Identify(ConnectOptions connect, CertificateNames? certificate)
    {
        if (options.Operator.IsUsed)
        {
            // A token of another kind, as from an identity provider, is for the auth callout of the sentinel's account.
            return options.Operator.Sentinel is { } sentinel && JwtReader.Decode<UserClaims>(connect.Jwt ?? "", out _) is not null
                ? connect with { Jwt = sentinel }
                : connect;
        }

        if (connect.Jwt is not null)
        {
            connect = connect with { Jwt = null };
        }

        if (IsRequired && !TakesSignatures && !string.IsNullOrEmpty(connect.NKey))
        {
            connect = connect with { NKey = null };
        }

        if (_subjects is not null)
        {
            return connect with { User = certificate is null ? null : UserOf(certificate, _subjects, connect) };
        }

        return SaysNothing(connect) && options.NoAuthUser is { } guest && _users.ContainsKey(guest) ? connect with { User = guest } : connect;
    }

    /// <summary>
    /// Finds what must be checked before a client is let in; null if the client is refused whatever secret it gave. <paramref name="nonce"/> is the text that
    /// the client was told to sign, if any.
    /// </summary>
    public LoginAttempt? Find(ConnectOptions connect, string? nonce)
    {
        // The user determines the account; a client may not choose one.
        if (options.Operator.IsUsed || connect.NewAccount || !string.IsNullOrEmpty(connect.Account))
        {
            return null;
        }

        if (!IsRequired || (options.IsOpen && _subjects is null && SaysNothing(connect)))
        {
            return OpenLogin;
        }

        if (IsBarred(connect))
        {
            return null;
        }

        // If there is also a list of users, the token applies only to clients that give neither a user name nor an nkey.
        if (options.AuthToken is { } token && (_users.Count == 0 || string.IsNullOrEmpty(connect.User + connect.NKey)))
        {
            return new PasswordAttempt(token, connect.AuthToken ?? "", _rules);
        }

        if (options.User is { } user)
        {
            return user == connect.User ? new PasswordAttempt(options.Password ?? "", connect.Password ?? "", _rules) { Identity = user } : null;
        }

        return TakesSignatures && !string.IsNullOrEmpty(connect.NKey) ? FindKey(connect, nonce) : FindUser(connect);
    }

    /// <summary>Says for the log why <see cref="Find(ConnectOptions, string?)"/> has found nothing to check.</summary>
    public string Explain(ConnectOptions connect) =>
        connect.NewAccount || !string.IsNullOrEmpty(connect.Account) ? "A client may not choose its account"
        : IsBarred(connect) ? "The user may not use this type of connection"
        : _subjects is not null ? "The certificate names no user"
        : SaysNothing(connect) ? "No credentials"
        : !_users.TryGetValue(connect.Login ?? "", out var user) ? "No such user"
        : user.Key is null ? "The user needs a certificate"
        : "The user needs a signature";

    /// <summary>
    /// Refuses a login that needs a trusted proxy and has none, and any login with the signature of another proxy. Returns other attempts unchanged.
    /// </summary>
    [return: NotNullIfNotNull(nameof(attempt))]
    public LoginAttempt? CheckProxy(LoginAttempt? attempt, ConnectOptions connect, string? nonce)
    {
        if (attempt is null or RefusedAttempt)
        {
            return attempt;
        }

        if (_proxies.Length == 0 || nonce is null || string.IsNullOrEmpty(connect.ProxySignature))
        {
            return attempt.NeedsProxy || options.IsProxyRequired ? new RefusedAttempt("Proxy Required") { Account = attempt.Account } : attempt;
        }

        return Array.Exists(_proxies, key => key.HasSigned(Encoding.ASCII.GetBytes(nonce), connect.ProxySignature))
            ? attempt
            : new RefusedAttempt("Proxy Not Trusted") { Account = attempt.Account };
    }

    /// <summary>The account and the rules of a configured user; null if it has no rules, or there is no such user.</summary>
    public (string Account, UserRules Rules)? FindRules(string name) =>
        _users.TryGetValue(name, out var user) && user.Rules is { } rules ? (user.Account, rules) : null;

    /// <summary>Checks credentials on the caller's thread, once for all connections that have the same.</summary>
    public bool Verify(LoginAttempt attempt) => _verdicts.GetOrAdd(attempt.Question, static question => question.IsTrue());

    /// <summary>Whether the client names a configured user that needs a proxy.</summary>
    public bool NeedsProxy(ConnectOptions connect) => _users.TryGetValue(connect.Login ?? "", out var user) && user.NeedsProxy;

    /// <summary>Whether the logins to an operator's account are judged as they were before. False without an operator.</summary>
    public bool IsSameFor(string account, Authenticator before) => before.OperatorUsers is { } users && OperatorUsers?.AreSameFor(account, users) is true
        && TrustedProxies.SequenceEqual(before.TrustedProxies, StringComparer.Ordinal);

    /// <summary>The question to ask an auth callout service before a client is let in; null if no service has a say.</summary>
    /// <param name="given">The client's CONNECT options as it sent them.</param>
    /// <param name="connect">The same options after <see cref="Identify"/>.</param>
    /// <param name="accepted">The login that this server has accepted; null for none.</param>
    public CalloutQuestion? FindQuestion(ConnectOptions given, ConnectOptions connect, LoginAttempt? accepted) =>
        OperatorUsers is null ? _callouts?.FindQuestion(given, connect, accepted)
        : accepted is null ? null
        : OperatorUsers.FindQuestion(given with { Jwt = connect.Jwt }, accepted);

    /// <summary>Checks whether a client may log in as the user that the auth callout service named.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="address">Address of the client; null if it is unknown.</param>
    /// <param name="now">The time in seconds since 1970.</param>
    public LoginAttempt Find(CalloutAnswer answer, IPAddress? address, long now) =>
        answer.User is not { } user ? new RefusedAttempt(answer.Refusal)
        : OperatorUsers?.Find(answer, user, address, now) ?? _callouts?.Find(answer, user, address, now)
        ?? new RefusedAttempt("There is no authorization service any more", ProtocolError.None);

    private static UserRules? RulesFor(string account, UserPermissions permissions, GatewayOptions options) =>
        UserRules.Of(permissions, options.Callout?.Account == account ? CalloutQuestion.Restrict(permissions) : permissions);

    private static bool SaysNothing(ConnectOptions connect) =>
        string.IsNullOrEmpty(connect.User + connect.Password + connect.AuthToken + connect.NKey);

    private static ILookup<string, string> SubjectsOf(IEnumerable<GatewayUser> users) => users
        .Select(static user => (Subject: DistinguishedName.TryNormalize(user.Name), user.Name))
        .Where(static user => user.Subject is not null)
        .ToLookup(static user => user.Subject!, static user => user.Name, StringComparer.Ordinal);

    /// <summary>The first user of a certificate that may use this kind of connection. If none may, its first user, so that the log has the reason.</summary>
    private string? UserOf(CertificateNames certificate, ILookup<string, string> subjects, ConnectOptions connect) =>
        certificate.Alternatives.Where(_users.ContainsKey).Concat(subjects[certificate.Subject]).MinBy(user => IsBarred(user, connect));

    private SignatureAttempt? FindKey(ConnectOptions connect, string? nonce) =>
        _users.TryGetValue(connect.NKey!, out var found) && found.Key is { } key && connect.Signature is { Length: > 0 } signature && nonce is not null
            ? new SignatureAttempt(key, Encoding.ASCII.GetBytes(nonce), signature, found.Rules)
            {
                Account = found.Account, NeedsProxy = found.NeedsProxy, Identity = connect.NKey, Limits = found.Limits,
            }
            : null;

    private PasswordAttempt? FindUser(ConnectOptions connect) =>
        _users.TryGetValue(connect.User ?? "", out var found) && (IsGuest(connect) || (found.Key is null && !NeedsCertificate(found, connect)))
            ? new PasswordAttempt(IsGuest(connect) ? "" : found.Password, connect.Password ?? "", found.Rules)
            {
                Account = found.Account, NeedsProxy = found.NeedsProxy, Identity = connect.User, Limits = found.Limits,
            }
            : null;

    /// <summary>Whether the user's only proof of identity is a certificate, which this kind of connection does not map to users.</summary>
    private bool NeedsCertificate(Login user, ConnectOptions connect) =>
        _subjects is null && user.Password.Length == 0 && usersWithCertificates?.Contains(connect.User!) == true;

    private bool IsBarred(ConnectOptions connect) => IsBarred(connect.Login ?? "", connect);

    private bool IsBarred(string user, ConnectOptions connect) =>
        (connect.MqttClient is null ? _barred : _barredFromMqtt).Contains((user, connect.IsWebSocket));

    /// <summary>Whether the client names the <c>no_auth_user</c> without a password. That grants no more than giving no credentials at all.</summary>
    private bool IsGuest(ConnectOptions connect) =>
        _subjects is null && options.NoAuthUser is { } guest && connect.User == guest && string.IsNullOrEmpty(connect.Password);

    private sealed record Login(string Account, string Password, UserKey? Key, UserRules? Rules, bool NeedsProxy, AccountLimits? Limits)
    {
        public static Login Of(GatewayUser user, UserRules? rules) => new(
            user.Account,
            user.Password ?? "",
            user.IsKey ? UserKey.TryParse(user.Name) ?? throw new ArgumentException($"\"{user.Name}\" is no public key of a user.") : null,
            rules,
            user.NeedsProxy,
            user.Limits);
    }
}

/// <summary>A login with a JWT. The account must have signed the JWT, and the user must have signed the nonce, unless the JWT is a bearer token.</summary>
internal sealed record JwtAttempt(string Jwt, string Issuer, string User, bool IsBearer, string? Nonce, string? Signature, UserRules? Rules)
    : LoginAttempt(Rules)
{
    public override string? Login => User;

    public override bool IsTrue() => UserKey.TryParse(User) is { } key && JwtReader.IsSigned(Jwt, Issuer, PrefixByte.Account)
        && (IsBearer || (Nonce is not null && Signature is not null && key.HasSigned(Encoding.ASCII.GetBytes(Nonce), Signature)));
}

/// <summary>The authenticators for TCP clients, WebSocket clients, MQTT clients and leaves, which may have different rules.</summary>
internal sealed class ClientAuthenticators
{
    private readonly Authenticator _others;
    private readonly Authenticator? _webSockets;
    private readonly Authenticator? _mqtt;
    private readonly Authenticator? _mqttOverWebSockets;
    private readonly Authenticator? _leaves;
    private readonly Authenticator? _leavesOverWebSockets;

    public ClientAuthenticators(GatewayOptions options, OperatorAccounts? accounts = null)
    {
        var (hasWebSockets, hasMqtt) = (options.WebSocket.Port is not null, options.Mqtt.Port is not null);
        var webSocketsBringCertificates = hasWebSockets && options.WebSocket.Tls is { RequiresValidCertificate: true };
        var mapped = options.Users.Where(HasCertificate).Select(static user => user.Name).ToHashSet(StringComparer.Ordinal);
        _others = new(options, accounts, mapped);
        _webSockets = hasWebSockets ? new(options.WebSocket.OverLoginOf(options), accounts, mapped) : null;
        _leaves = options.Leaves.Port is null ? null : LeafUsers.CreateAuthenticator(options, accounts, mapped);
        _leavesOverWebSockets = _leaves is not null && options.WebSocket.NoAuthUser is { } guest
            ? LeafUsers.CreateAuthenticator(options with { NoAuthUser = guest }, accounts, mapped)
            : _leaves;
        _mqtt = hasMqtt ? new(options.Mqtt.OverLoginOf(options, isWebSocket: false), accounts, mapped) : null;
        _mqttOverWebSockets = hasMqtt && hasWebSockets
            ? new(options.Mqtt.OverLoginOf(options.WebSocket.OverLoginOf(options), isWebSocket: true), accounts, mapped)
            : null;

        bool HasCertificate(GatewayUser user) => (options.Tls is { MapUsers: true } && user.MayConnectPlainly)
            || (options.WebSocket.MapsUsers && (user.MayUseWebSocket || (hasMqtt && user.MayUseMqttOverWebSocket)))
            || (options.Leaves is { Port: not null, Users.Count: 0, Tls.MapUsers: true }
                && (user.MayBeLeaf || (webSocketsBringCertificates && user.MayBeLeafOverWebSocket)))
            || (options.Mqtt.MapsUsers && (user.MayUseMqtt || (webSocketsBringCertificates && user.MayUseMqttOverWebSocket)));
    }

    /// <summary>Authenticator of one kind of NATS clients.</summary>
    public Authenticator For(bool isWebSocket) => isWebSocket && _webSockets is not null ? _webSockets : _others;

    /// <summary>Authenticator of a client of any protocol.</summary>
    public Authenticator For(ConnectOptions client) =>
        client.IsLeaf ? (client.IsWebSocket ? _leavesOverWebSockets : _leaves)!
        : (client.MqttClient is null ? null : client.IsWebSocket ? _mqttOverWebSockets : _mqtt) ?? For(client.IsWebSocket);
}
