namespace Bayou.Load.JetStream;

/// <summary>Settings of streams and consumers.</summary>
/// <param name="Storage"><c>file</c> or <c>memory</c>.</param>
/// <param name="Replicas">Copies in a cluster.</param>
/// <param name="MaxInFlight">Unacknowledged messages a consumer may have (<c>max_ack_pending</c>).</param>
/// <param name="IsPull">Pull consumer instead of push.</param>
/// <param name="PullBatch">Messages asked for ahead by a pull consumer.</param>
/// <param name="IsCompressed">Whether the stream asks for compression.</param>
public sealed record JetStreamSettings(string Storage, int Replicas, int MaxInFlight, bool IsPull, int PullBatch, bool IsCompressed)
{
    /// <summary>Whether the stream asks for <c>persist_mode: async</c>.</summary>
    public bool IsAsync { get; init; }
}
