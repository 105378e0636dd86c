namespace Bayou.Gateway.Stan;

/// <summary>A publish that waits until its sender is known: copies of its payload and its reply subject.</summary>
/// <param name="Payload">The message.</param>
/// <param name="ReplyTo">Where its pub ack goes.</param>
/// <param name="RestrictedUser">The user that sent it, if it may use only its own sessions; else null.</param>
internal readonly record struct DeferredPublish(byte[] Payload, byte[] ReplyTo, string? RestrictedUser = null);
