namespace Bayou.Gateway.Routing;

/// <summary>Forwards messages to another subject, or to another account, on behalf of their publisher.</summary>
internal interface IForwarder
{
    /// <summary>Dispatches a message where it belongs. Runs on the publisher's thread.</summary>
    /// <returns>What became of it there.</returns>
    PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher);
}
