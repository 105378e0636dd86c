using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>The protocols and the pages use the NATS server through a few types. A new one is added here, so that it is a decision.</summary>
public sealed class SurfaceTests
{
    private static readonly string[] Projects = ["Channels", "Stan", "JetStream", "Pages"];

    private static readonly string[] Surface =
    [
        // Subscribing and publishing inside the server.
        "IInternalSubscriber", "InterestScope", "InternalPublisher", "InternalPublishers", "InternalSubscription", "PublishOutcome", "PublishedMessage",
        "DeniedSubjects", "DomainSubjects", "KeptMessage", "RequestRight", "SubjectPredicate", "SubjectRouter", "SubscriberWatches", "Subscription",
        "TracedStore",

        // The sender of a message.
        "ClientConnection", "ClientDetails", "Connection", "ConnectionKind", "ConnectOptions", "IOpenRequests", "IPublishRights", "IPublisher", "IReadControl",
        "PassedUser", "Peer", "RequestInfo",

        // Accounts and users.
        "Account", "AccountOptions", "AccountTable", "GatewayUser", "ImportOptions", "Secret", "StorageLimits", "UserPermissions",

        // The server and its settings.
        "BatchLimits", "ClientGate", "ClusterOptions", "ConsumerPolicy", "CurrentSettings", "GatewayOptions", "JetStreamLimits", "JetStreamOptions", "Moment",
        "DashboardViewer", "MqttOptions", "ServerIdentity",

        // Other servers and clusters.
        "ClusterCalls", "ClusterPeer", "ClusterState", "ClusterTerms", "IAddressedReceiver", "RouteMesh", "StoreMark", "StreamingClaim", "SuperClusterMesh",

        // Store and forward.
        "ForwardOptions", "HubConnection", "HubConnections", "HubObstacle", "LeafOptions", "LeafRemote", "UplinkOptions",

        // Pages.
        "ClientList",
        "DashboardConnection", "HealthProblem", "HealthQuestion", "IJetStreamReports", "LetterBox", "MonitoringQuery", "MonitoringQueryException",
        "PrometheusText",

        // Subjects and texts as nats-server has them.
        "GoFormat", "GoQuote", "MqttQosHeader", "NameHash", "ProtoReader", "ReportJson", "ServerWriter", "SubjectRules", "Utf8KeyComparer",
    ];

    [Fact]
    public void ProjectsOnTopOfTheServer_UseOnlyItsSurface()
    {
        var used = Projects.SelectMany(UsedTypes).ToHashSet(StringComparer.Ordinal);
        Assert.Empty(used.Except(Surface).Select(static type => $"+{type}").Concat(Surface.Except(used).Select(static type => $"-{type}")));
    }

    private static List<string> UsedTypes(string project)
    {
        using var file = new PEReader(File.OpenRead(Path.Combine(AppContext.BaseDirectory, $"Bayou.Gateway.{project}.dll")));
        var metadata = file.GetMetadataReader();
        return
        [
            .. metadata.TypeReferences.Select(metadata.GetTypeReference)
                .Where(type => type.ResolutionScope.Kind == HandleKind.AssemblyReference
                    && metadata.StringComparer.Equals(metadata.GetAssemblyReference((AssemblyReferenceHandle)type.ResolutionScope).Name, "Bayou.Gateway"))
                .Select(type => metadata.GetString(type.Name)),
        ];
    }
}
