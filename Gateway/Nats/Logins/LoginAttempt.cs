using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins;

/// <summary>A client's claim to an identity, and the rules that apply if its credentials are valid.</summary>
/// <param name="Rules">Null for a client that may do everything.</param>
internal abstract record LoginAttempt(UserRules? Rules)
{
    /// <summary>The account that the client joins on success.</summary>
    public string Account { get; init; } = AccountNames.Global;

    /// <summary>The name or key that the credentials prove; null for a token, and where any name would do.</summary>
    public string? Identity { get; init; }

    /// <summary>Limits for this client beside those of its account; null for none.</summary>
    public AccountLimits? Limits { get; init; }

    /// <summary>When the login expires; null for never.</summary>
    public LoginEnd? End { get; init; }

    /// <summary>The labels in the user's JWT; null for a user without one.</summary>
    public UserLabels? Labels { get; init; }

    /// <summary>Whether the client must come through a trusted proxy.</summary>
    public bool NeedsProxy { get; init; }

    /// <summary>The login of a client that needs no credentials.</summary>
    public static readonly LoginAttempt OfAnybody = new PasswordAttempt("", "", Rules: null);

    /// <summary>Whether the check is too slow to run on a thread that reads from connections.</summary>
    public virtual bool IsSlow => false;

    /// <summary>The client's user name after the login; null to keep the name that it gave.</summary>
    public virtual string? Login => null;

    /// <summary>Puts the name that the client has after the login into its CONNECT options.</summary>
    public virtual ConnectOptions Rename(ConnectOptions connect) => Login is { } name ? connect with { NKey = name } : connect;

    /// <summary>The credentials alone, without the rights that they grant. Attempts with equal questions have the same result.</summary>
    public LoginAttempt Question => this with { Rules = null, Account = "", Identity = null, Limits = null, End = null, NeedsProxy = false, Labels = null };

    /// <summary>Checks the credentials.</summary>
    public abstract bool IsTrue();
}

/// <summary>A login with a password or token: the expected secret, and the one that the client gave.</summary>
internal sealed record PasswordAttempt(string Expected, string Given, UserRules? Rules) : LoginAttempt(Rules)
{
    public override bool IsSlow => Secret.IsSlow(Expected);

    public override bool IsTrue() => Secret.IsSame(Expected, Given);
}

/// <summary>A login with a signature: the user's key, the nonce to be signed, and the signature that the client gave.</summary>
internal sealed record SignatureAttempt(UserKey Key, ReadOnlyMemory<byte> Nonce, string Signature, UserRules? Rules) : LoginAttempt(Rules)
{
    public override bool IsTrue() => Key.HasSigned(Nonce, Signature);
}

/// <summary>A login that fails whatever the client has signed.</summary>
/// <param name="Reason">The reason, for the log.</param>
/// <param name="Notice">The error sent to a client that was already logged in; none is sent for <see cref="ProtocolError.None"/>.</param>
internal sealed record RefusedAttempt(string Reason, ProtocolError Notice = ProtocolError.AuthorizationViolation) : LoginAttempt(Rules: null)
{
    /// <summary>Whether the login might succeed after its account has been fetched again.</summary>
    public bool MayChange { get; init; }

    public override bool IsTrue() => false;
}

/// <summary>The expiry of a login.</summary>
/// <param name="Time">Seconds since 1970.</param>
/// <param name="Notice">The error that is sent to the client on expiry.</param>
internal sealed record LoginEnd(long Time, ProtocolError Notice);
