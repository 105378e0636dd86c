namespace Bayou.Gateway.Routing;

/// <summary>Result of one publish.</summary>
/// <param name="ReceiverCount">Subscriptions that got the message; 0 means that there was no interest.</param>
/// <param name="MostPending">The receiving connection with the most bytes waiting to be written; null if there was none.</param>
public readonly record struct PublishOutcome(int ReceiverCount, Connection? MostPending);
