namespace Bayou.Workloads.Clients.Stan;

/// <summary>A message of a channel as a subscriber gets it.</summary>
/// <param name="Channel">Its channel, also for a wildcard subscription.</param>
/// <param name="Sequence">Its place there.</param>
/// <param name="Reply">The origin of a dead letter; empty for other messages.</param>
/// <param name="Payload">As it was published.</param>
/// <param name="IsRedelivered">Its flag.</param>
/// <param name="Acknowledge">Sends its ack.</param>
public sealed record StanMessage(string Channel, long Sequence, string Reply, byte[] Payload, bool IsRedelivered, Action Acknowledge)
{
    public override string ToString() => $"from {Channel} at sequence {Sequence}{(IsRedelivered ? ", flagged" : "")}";
}
