using Bayou.Gateway.JetStream.Protocol;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>Why the hub does not store a message.</summary>
/// <param name="Reason">For operators.</param>
/// <param name="IsLasting">Whether it is due to this message, so that later ones may pass while it waits for a change of settings.</param>
internal sealed record HubRefusal(string Reason, bool IsLasting)
{
    /// <summary>Whether a stream has refused the message, and so certainly not stored it.</summary>
    public bool IsOfStream { get; private init; }

    /// <summary>Whether a stream was not available, and may have stored the message all the same.</summary>
    public bool IsInDoubt { get; private init; }

    /// <summary>Only the errors about size say that they are due to the message. <see cref="RefusedMessages"/> judges the others.</summary>
    public static HubRefusal Of(ApiError error) => new(
        $"the hub says: {error.Description}",
        error.ErrorCode == ApiErrors.StreamMessageExceedsMaximum.ErrorCode || error.ErrorCode == ApiErrors.StreamHeaderExceedsMaximum.ErrorCode

        // Older versions of nats-server have the second spelling.
        || error.Description is "message too large" or "message to large")
    {
        IsOfStream = error.ErrorCode != ApiErrors.ClusterNotAvail.ErrorCode,
        IsInDoubt = error.ErrorCode == ApiErrors.ClusterNotAvail.ErrorCode,
    };
}
