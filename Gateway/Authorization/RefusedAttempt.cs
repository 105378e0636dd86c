using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Authorization;

/// <summary>An attempt that fails whatever is signed.</summary>
/// <param name="Reason">The reason, for the log.</param>
/// <param name="Notice">What a client is told that was let in before; nothing for <see cref="ProtocolError.None"/>.</param>
internal sealed record RefusedAttempt(string Reason, ProtocolError Notice = ProtocolError.AuthorizationViolation) : LoginAttempt(Rules: null)
{
    /// <summary>Whether the login might succeed after its account has been fetched again.</summary>
    public bool MayChange { get; init; }

    public override bool IsTrue() => false;
}
