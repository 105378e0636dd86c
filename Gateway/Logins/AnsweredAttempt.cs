using Bayou.Gateway.Authorization;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Logins;

/// <summary>A client for which a service has answered: there is nothing left to check.</summary>
/// <param name="Name">The name that the service gives it; empty for the one that it gave itself.</param>
internal sealed record AnsweredAttempt(string Name) : LoginAttempt(Rules: null)
{
    public override ConnectOptions Rename(ConnectOptions connect) => Name.Length > 0 ? connect with { User = Name, NKey = null } : connect;

    public override bool IsTrue() => true;
}
