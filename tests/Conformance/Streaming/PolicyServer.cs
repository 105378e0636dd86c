using Bayou.Conformance.Streaming;
using Xunit;

[assembly: AssemblyFixture(typeof(PolicyServer))]

namespace Bayou.Conformance.Streaming;

/// <summary>A server with settings that NATS Streaming does not have.</summary>
public sealed class PolicyServer : StreamingServer
{
    protected override string Configuration =>
        """
        jetstream: enabled
        streaming { store_limits { max_channels: 0, channels { "work.*.full": { max_subs: 1 } } } }
        bayou {
          duplicate_clients: replace
          wildcard_subscriptions: true
          consumers { "*.by_policy": { order_by: subject } }
          channels {
            "patient.*": { redelivery_waits: [ "1500ms", "3s" ] }
            "single.*": { single_active: true }
            "keyed.*": { order_by: "json:id" }
            "work.*": { retention: acknowledged }
            "work.*.*": { retention: acknowledged }
            "once.*": { deduplication_window: "2m" }
            "late.*": { delivery_delay: "1500ms" }
            "forever.*": { redelivery_waits: [ "1440h" ] }
            "single_try.*": { max_deliveries: 1 }
            "twice.*": { max_deliveries: 2, dead_letters: "dead" }
            "poison.*": { max_deliveries: 2, dead_letters: "dead.poison" }
          }
        }
        """;
}
