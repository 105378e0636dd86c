using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Clients.Mqtt;

/// <summary>A message as a client sends or gets it, or a will.</summary>
public sealed record MqttMessage(string Topic, byte[] Payload, int Qos, bool IsRetained = false)
{
    /// <summary>Left out in version 3.1.1.</summary>
    public IReadOnlyList<MqttProperty> Properties { get; init; } = [];

    public bool IsDuplicate { get; init; }

    public long? NumberOf(PropertyKind kind) => Properties.FirstOrDefault(property => property.Kind == kind)?.Number;

    public override string ToString() =>
        $"{Topic} QoS {Qos}{(IsRetained ? " retained" : "")}{(IsDuplicate ? " DUP" : "")} {string.Join(' ', Properties)} "
        + Ledger.Excerpt(Payload.AsSpan(0, Math.Min(Payload.Length, 12)));
}
