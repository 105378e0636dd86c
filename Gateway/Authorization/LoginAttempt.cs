using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Authorization;

/// <summary>A client that says who it is, and the rules that hold for it if that is true.</summary>
/// <param name="Rules">Null for a client that may do everything.</param>
internal abstract record LoginAttempt(UserRules? Rules)
{
    /// <summary>The account that it is in then.</summary>
    public string Account { get; init; } = AccountNames.Global;

    /// <summary>Limits for this client beside those of its account; null for none.</summary>
    public AccountLimits? Limits { get; init; }

    /// <summary>When it has to log in again; null for never.</summary>
    public LoginEnd? End { get; init; }

    /// <summary>The login of a client that needs no credentials.</summary>
    public static readonly LoginAttempt OfAnybody = new PasswordAttempt("", "", Rules: null);

    /// <summary>Whether finding out takes so long that it is not for a thread that reads from connections.</summary>
    public virtual bool IsSlow => false;

    /// <summary>The name that it has then; null for the one that it gives itself.</summary>
    public virtual string? Login => null;

    /// <summary>Gives a client that has said this of itself the name that it has then.</summary>
    public virtual ConnectOptions Rename(ConnectOptions connect) => Login is { } name ? connect with { NKey = name } : connect;

    /// <summary>The question alone, without what the client may do then: to the same question there is the same answer.</summary>
    public LoginAttempt Question => this with { Rules = null, Account = "", Limits = null, End = null };

    /// <summary>Whether it is true.</summary>
    public abstract bool IsTrue();
}

/// <summary>With a password or token: the one that is expected, and the one that the client gave.</summary>
internal sealed record PasswordAttempt(string Expected, string Given, UserRules? Rules) : LoginAttempt(Rules)
{
    public override bool IsSlow => Secret.IsSlow(Expected);

    public override bool IsTrue() => Secret.IsSame(Expected, Given);
}

/// <summary>With a signature: by whom it should be, what was to be signed, and what the client gave.</summary>
internal sealed record SignatureAttempt(UserKey Key, ReadOnlyMemory<byte> Nonce, string Signature, UserRules? Rules) : LoginAttempt(Rules)
{
    public override bool IsTrue() => Key.HasSigned(Nonce, Signature);
}

/// <summary>An attempt that fails whatever is signed.</summary>
/// <param name="Reason">The reason, for the log.</param>
/// <param name="Notice">What a client is told that was let in before; nothing for <see cref="ProtocolError.None"/>.</param>
internal sealed record RefusedAttempt(string Reason, ProtocolError Notice = ProtocolError.AuthorizationViolation) : LoginAttempt(Rules: null)
{
    /// <summary>Whether the login might succeed after its account has been fetched again.</summary>
    public bool MayChange { get; init; }

    public override bool IsTrue() => false;
}

/// <summary>When a login ends by itself.</summary>
/// <param name="Time">Seconds since 1970.</param>
/// <param name="Notice">What the client is told then.</param>
internal sealed record LoginEnd(long Time, ProtocolError Notice);
