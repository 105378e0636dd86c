using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Routing;

/// <summary>Publishes the event in which this server tells what it did with a traced message.</summary>
internal sealed class TraceReporter(CurrentSettings settings, ServerIdentity identity, AdvertisedAddresses addresses, IClusterName? cluster, TimeProvider time)
{
    /// <summary>Publishes the event through the dispatcher of the message's publisher, if the trace has a destination.</summary>
    public void Report(MessageTrace trace, in PublishedMessage message, MessageDispatcher dispatcher)
    {
        if (trace.Destination is { } destination)
        {
            var server = new TracedServer(
                identity.Name, addresses.Client.Host, identity.Id, cluster?.ClusterName, ServerIdentity.NatsVersion, settings.Options.JetStream.IsEnabled,
                time.GetUtcNow());
            dispatcher.Report(destination, trace.ToEvent(server, message.Headers, message.Headers.Length + message.Payload.Length));
        }
    }
}
