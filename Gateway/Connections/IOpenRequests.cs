namespace Bayou.Gateway.Connections;

/// <summary>Requests of one connection that are answered by another part of this server.</summary>
public interface IOpenRequests
{
    /// <summary>Completes once everything that came so far is answered, or given up.</summary>
    Task WhenAnsweredAsync();

    /// <summary>Completes when the client waits for an answer and sends nothing, or seems not to ask for any; at the latest when time is up.</summary>
    Task WhenWaitingAsync(TimeSpan patience, TimeProvider time);
}
