using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Clients.Stan;

/// <summary>Outcome of a request of NATS Streaming.</summary>
/// <param name="Error">Empty for success.</param>
public sealed record StanAnswer(string Error)
{
    public const string Lost = "no answer";
    public const string NoResponders = "no responders";
    public const string LeadershipLost = "leadership lost while committing log";
    public const string AlreadyRegistered = "stan: clientID already registered";

    public bool IsSuccess => Error.Length == 0;

    /// <summary>Whether the request may have been carried out or not, or may still be.</summary>
    public bool IsInDoubt => Error is Lost or LeadershipLost;

    public override string ToString() => IsSuccess ? "success" : Error;

    internal static StanAnswer Of(NatsMessage? answer, int errorField) =>
        new(answer is null ? Lost : answer.Status != 0 ? NoResponders : new Protobuf(answer.Payload).Text(errorField));
}
