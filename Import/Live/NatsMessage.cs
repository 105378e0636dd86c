namespace Bayou.Import.Live;

/// <summary>A message of core NATS.</summary>
/// <param name="Subject">What it was sent to.</param>
/// <param name="ReplyTo">Where an answer goes; empty for none.</param>
/// <param name="Payload">Without headers.</param>
/// <param name="IsUnanswered">The message is the server's status that a request had no responders.</param>
internal readonly record struct NatsMessage(string Subject, string ReplyTo, byte[] Payload, bool IsUnanswered);
