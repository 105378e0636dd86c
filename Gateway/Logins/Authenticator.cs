using System.Collections.Frozen;
using System.Net;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Tls;
using NATS.NKeys;

namespace Bayou.Gateway.Logins;

/// <summary>Knows who may be a client.</summary>
/// <param name="options">Says it.</param>
/// <param name="accounts">Accounts of an operator; null for none.</param>
/// <param name="areMappedElsewhere">Whether clients that connect in another way are the users of their certificates.</param>
internal sealed class Authenticator(GatewayOptions options, OperatorAccounts? accounts = null, bool areMappedElsewhere = false)
{
    private readonly FrozenDictionary<string, Login> _users = options.Users.ToFrozenDictionary(
        static user => user.Name, user => Login.Of(user, RulesFor(user.Account, user.Permissions, options)), StringComparer.Ordinal);

    /// <summary>Rules for clients that are none of several users; null for none.</summary>
    private readonly UserRules? _rules = RulesFor(AccountNames.Global, new UserPermissions(), options);

    /// <summary>Users that a service lets in; null where there is none, or the accounts of an operator have their own.</summary>
    private readonly CalloutUsers? _callouts = options.Callout is { } callout ? new CalloutUsers(options, callout) : null;

    /// <summary>Users by the subject of their certificate; null where a certificate says nothing about the user.</summary>
    private readonly Dictionary<string, string>? _subjects = options is { Tls.MapUsers: true, Users.Count: > 0 } ? SubjectsOf(options.Users) : null;

    /// <summary>Users that are kept from one of the two kinds of connections.</summary>
    private readonly HashSet<(string User, bool IsWebSocket)> _barred =
    [
        .. options.Users.Where(static user => !user.MayConnectPlainly).Select(static user => (user.Name, false)),
        .. options.Users.Where(static user => !user.MayUseWebSocket).Select(static user => (user.Name, true)),
    ];

    /// <summary>Whether clients must give credentials.</summary>
    public bool IsRequired => options.IsLoginRequired;

    /// <summary>Whether clients are told so: they may say nothing of themselves where that makes them a user.</summary>
    public bool IsAskedFor => IsRequired && !options.IsOpen && !(options.NoAuthUser is { } guest && _users.ContainsKey(guest));

    /// <summary>Whether clients need something to sign.</summary>
    public bool TakesSignatures { get; } = options.Operator.IsUsed || options.Users.Any(static user => user.IsKey);

    /// <summary>Users of an operator's accounts, who are asked about clients instead of this; null where there is no operator.</summary>
    public OperatorUsers? OperatorUsers { get; } = accounts is null ? null : new OperatorUsers(accounts, options.SystemAccount);

    /// <summary>
    /// Removes from a client's CONNECT the identities that this server does not verify: the nkey if no user has one, and the user name if certificates identify
    /// clients. In that case the client becomes the user of its certificate.
    /// </summary>
    public ConnectOptions Identify(ConnectOptions connect, CertificateNames? certificate)
    {
        if (options.Operator.IsUsed)
        {
            return connect;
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
            return connect with { User = certificate is null ? null : UserOf(certificate, _subjects) };
        }

        return SaysNothing(connect) && options.NoAuthUser is { } guest && _users.ContainsKey(guest) ? connect with { User = guest } : connect;
    }

    /// <summary>
    /// Finds out what has to be checked before a client is let in; null where it is refused whatever it gave as its secret. <paramref name="nonce"/> is what it
    /// was told to sign, if anything.
    /// </summary>
    public LoginAttempt? Find(ConnectOptions connect, string? nonce)
    {
        // The user says which account it is; a client may not choose one.
        if (options.Operator.IsUsed || connect.NewAccount || !string.IsNullOrEmpty(connect.Account))
        {
            return null;
        }

        if (!IsRequired || (options.IsOpen && _subjects is null && SaysNothing(connect)))
        {
            return LoginAttempt.OfAnybody;
        }

        if (_barred.Contains((connect.Login ?? "", connect.IsWebSocket)))
        {
            return null;
        }

        // Beside several users a token is for those who say of themselves nothing else.
        if (options.AuthToken is { } token && (_users.Count == 0 || string.IsNullOrEmpty(connect.User + connect.NKey)))
        {
            return new PasswordAttempt(token, connect.AuthToken ?? "", _rules);
        }

        if (options.User is { } user)
        {
            return user == connect.User ? new PasswordAttempt(options.Password ?? "", connect.Password ?? "", _rules) : null;
        }

        return TakesSignatures && !string.IsNullOrEmpty(connect.NKey) ? FindKey(connect, nonce) : FindUser(connect);
    }

    /// <summary>Question to a service before a client is let in; null where none has a say.</summary>
    /// <param name="given">What the client says of itself.</param>
    /// <param name="connect">The same as <see cref="Identify"/> has made it.</param>
    /// <param name="accepted">The user that it is here; null for none.</param>
    public CalloutQuestion? FindQuestion(ConnectOptions given, ConnectOptions connect, LoginAttempt? accepted) =>
        OperatorUsers is null ? _callouts?.FindQuestion(given, connect, accepted)
        : accepted is null ? null
        : OperatorUsers.FindQuestion(given, accepted);

    /// <summary>Finds out whether a client may be who a service says it is.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="address">Address of the client; null if it is unknown.</param>
    /// <param name="now">The time in seconds since 1970.</param>
    public LoginAttempt Find(CalloutAnswer answer, IPAddress? address, long now) =>
        answer.User is not { } user ? new RefusedAttempt(answer.Refusal)
        : OperatorUsers?.Find(answer, user, address, now) ?? _callouts?.Find(answer, user, address, now)
        ?? new RefusedAttempt("There is no authorization service any more", ProtocolError.None);

    private static UserRules? RulesFor(string account, UserPermissions permissions, GatewayOptions options)
    {
        permissions = options.Callout?.Account == account ? CalloutQuestion.Restrict(permissions) : permissions;
        return permissions.AreUnrestricted ? null : new UserRules(permissions);
    }

    private static bool SaysNothing(ConnectOptions connect) =>
        string.IsNullOrEmpty(connect.User + connect.Password + connect.AuthToken + connect.NKey);

    private static Dictionary<string, string> SubjectsOf(IEnumerable<GatewayUser> users)
    {
        var subjects = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var user in users)
        {
            if (DistinguishedName.TryNormalize(user.Name) is { } subject)
            {
                subjects.TryAdd(subject, user.Name);
            }
        }

        return subjects;
    }

    private string? UserOf(CertificateNames certificate, Dictionary<string, string> subjects) =>
        certificate.Alternatives.FirstOrDefault(_users.ContainsKey) ?? subjects.GetValueOrDefault(certificate.Subject);

    private SignatureAttempt? FindKey(ConnectOptions connect, string? nonce) =>
        _users.TryGetValue(connect.NKey!, out var found) && found.Key is { } key && connect.Signature is { Length: > 0 } signature && nonce is not null
            ? new SignatureAttempt(key, Encoding.ASCII.GetBytes(nonce), signature, found.Rules) { Account = found.Account }
            : null;

    private PasswordAttempt? FindUser(ConnectOptions connect) =>
        _users.TryGetValue(connect.User ?? "", out var found) && found.Key is null && (IsGuest(connect) || !NeedsCertificate(found, connect))
            ? new PasswordAttempt(IsGuest(connect) ? "" : found.Password, connect.Password ?? "", found.Rules) { Account = found.Account }
            : null;

    /// <summary>Whether a certificate, which is not asked for here, is all that proves who this user is.</summary>
    private bool NeedsCertificate(Login user, ConnectOptions connect) => areMappedElsewhere && _subjects is null && user.Password.Length == 0
        && !_barred.Contains((connect.User!, !connect.IsWebSocket));

    /// <summary>Whether this user is that of clients without credentials, whose name alone opens no other door.</summary>
    private bool IsGuest(ConnectOptions connect) =>
        _subjects is null && options.NoAuthUser is { } guest && connect.User == guest && string.IsNullOrEmpty(connect.Password);

    private sealed record Login(string Account, string Password, UserKey? Key, UserRules? Rules)
    {
        public static Login Of(GatewayUser user, UserRules? rules) => new(
            user.Account,
            user.Password ?? "",
            user.IsKey ? UserKey.TryParse(user.Name) ?? throw new ArgumentException($"\"{user.Name}\" is no public key of a user.") : null,
            rules);
    }
}

/// <summary>With a JWT: its account must have signed it, and the user what it was told, unless the JWT is enough.</summary>
internal sealed record JwtAttempt(string Jwt, string Issuer, string User, bool IsBearer, string? Nonce, string? Signature, UserRules? Rules)
    : LoginAttempt(Rules)
{
    public override string? Login => User;

    public override bool IsTrue() => UserKey.TryParse(User) is { } key && JwtReader.IsSigned(Jwt, Issuer, PrefixByte.Account)
        && (IsBearer || (Nonce is not null && Signature is not null && key.HasSigned(Encoding.ASCII.GetBytes(Nonce), Signature)));
}

/// <summary>Authenticators of clients over TCP and of those that speak WebSocket, for whom other rules may hold.</summary>
internal sealed class ClientAuthenticators(GatewayOptions options, OperatorAccounts? accounts = null)
{
    private readonly Authenticator _others = new(options, accounts, areMappedElsewhere: options.WebSocket.MapsUsers);

    private readonly Authenticator? _webSockets = options.WebSocket.Port is null
        ? null
        : new Authenticator(options.WebSocket.OverLoginOf(options), accounts, areMappedElsewhere: options.Tls is { MapUsers: true });

    /// <summary>Authenticator of one kind of clients.</summary>
    public Authenticator For(bool isWebSocket) => isWebSocket && _webSockets is not null ? _webSockets : _others;
}
