using Bayou.Gateway.JetStream.Protocol;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>Why the hub does not store a message.</summary>
/// <param name="Reason">For operators.</param>
/// <param name="IsLasting">Whether it is due to this message, so that later ones may pass while it waits for a change of settings.</param>
internal sealed record HubRefusal(string Reason, bool IsLasting)
{
    /// <summary>A stream that is full, sealed or without a leader refuses all messages alike. Only their size is their own.</summary>
    public static HubRefusal Of(ApiError error) => new(
        $"the hub says: {error.Description}",
        error.ErrorCode == ApiErrors.StreamMessageExceedsMaximum.ErrorCode || error.ErrorCode == ApiErrors.StreamHeaderExceedsMaximum.ErrorCode

        // Older versions of nats-server have the second spelling.
        || error.Description is "message too large" or "message to large");
}
