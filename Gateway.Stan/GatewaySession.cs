using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Stan;

/// <summary>A session that this gateway knows to be open, until it is told otherwise.</summary>
internal sealed class GatewaySession(ClientId client, SessionEpoch epoch, ConnId connId, string user)
{
    public ClientId Client { get; } = client;

    public SessionEpoch Epoch { get; } = epoch;

    public ConnId ConnId { get; } = connId;

    /// <summary>Owner of the session: the name or key that its client logged in with; empty if it has no owner.</summary>
    public string User { get; } = user;

    /// <summary>Whether a user with restrictions may use the session; null stands for a user without any.</summary>
    public bool IsOpenTo(string? restrictedUser) => restrictedUser is null || User.Length == 0 || User == restrictedUser;
}
