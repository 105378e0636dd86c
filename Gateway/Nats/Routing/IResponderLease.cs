namespace Bayou.Gateway.Routing;

/// <summary>
/// Decides which server of a streaming cluster answers foreign clients: the clients of a NATS system that the cluster has joined or is a client of.
/// Any thread.
/// </summary>
public interface IResponderLease
{
    /// <summary>Whether it is this server's turn, as far as this server knows.</summary>
    bool IsOurs { get; }

    /// <summary>Whether it is this server's turn, and no other server can have taken over.</summary>
    bool IsSure { get; }

    /// <summary>Passes the turn to another server if possible, because this server cannot reach the clients.</summary>
    void PassOn();

    /// <summary>Asks the other servers to confirm an uncertain turn. Completes when they have answered or failed to.</summary>
    Task ConfirmAsync();
}
