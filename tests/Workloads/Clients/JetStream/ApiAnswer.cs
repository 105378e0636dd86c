using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Clients.JetStream;

/// <summary>Answer to a request of the JetStream API, or to a publish.</summary>
/// <param name="Message">Null if none came.</param>
public sealed record ApiAnswer(NatsMessage? Message)
{
    public const int Unavailable = 10008;
    public const int ConsumerNotFound = 10014;
    public const int MessageNotFound = 10037;
    public const int StreamNotFound = 10059;
    public const int WrongLastSequence = 10071;
    public const int StreamFull = 10077;

    /// <summary>A wrong last sequence, while another message that expects one is under way.</summary>
    public const int LastSequenceInFlux = 10164;

    /// <summary>Its JSON; empty without an answer, and for a status.</summary>
    public JsonObject Body { get; } = Message is { Status: 0, Payload: [(byte)'{', ..] } ? JsonNode.Parse(Message.Payload)!.AsObject() : [];

    public bool IsSuccess => Body.Count > 0 && Body["error"] is null;

    /// <summary>Its <c>err_code</c>; 0 without an error.</summary>
    public int Error => (int?)Body["error"]?["err_code"] ?? 0;

    /// <summary>Whether no answer came, so that the request may have been carried out or not, or may still be.</summary>
    public bool IsLost => Message is null;

    /// <summary>Whether a publish that was not acknowledged may be stored. The manual says so of one error only: that its region is out of reach.</summary>
    public bool LeavesDoubt => IsLost || (Error == Unavailable && $"{Body["error"]!["description"]}".EndsWith("is out of reach", StringComparison.Ordinal));

    /// <summary>Whether a later try may fare better: no answer, no responders, or a JetStream that is not available now.</summary>
    public bool IsPassing => Body.Count == 0 || Error == Unavailable;

    public JsonNode? this[string key] => Body[key];

    public override string ToString() =>
        Message is null ? "no answer" : Message.Status != 0 ? $"status {Message.Headers}" : Ledgers.Ledger.Excerpt(Message.Payload);
}
