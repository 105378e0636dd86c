using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Stan;
using Bayou.Hosting;
using Bayou.Hosting.Health;
using Bayou.Hosting.Reloading;
using Bayou.Links;
using Bayou.Silo.Gateways;
using Bayou.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Messaging;
using Orleans.Metadata;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>The services of a gateway process whose Orleans client is not started, so that no call can open a connection by chance.</summary>
public sealed class GatewayHostTests
{
    [Fact]
    public async Task SiloThatClosesItsConnection_IsDialedAgainWithoutACall()
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var silo = new TcpListener(IPAddress.Loopback, port: 0);
        silo.Start();
        var address = (IPEndPoint)silo.LocalEndpoint;
        await using var gateway = Build(services => services.AddSingleton<IGatewayListProvider>(new OneSilo(address)));
        gateway.Services.GetRequiredService<SiloAddresses>().Set("a", address, new LinkAddress(address));
        var lifecycle = new Lifecycle();
        Assert.Single(gateway.Services.GetServices<ILifecycleParticipant<IClusterClientLifecycle>>().OfType<SiloRedialer>()).Participate(lifecycle);

        await lifecycle.OnStart(cancellation);
        for (var calls = 0; calls < 2; calls++)
        {
            using var connection = await silo.AcceptSocketAsync(cancellation).AsTask().WaitAsync(Timeouts.Long, cancellation);
        }

        await lifecycle.OnStop(cancellation);
    }

    /// <summary>A publish would find no stream.</summary>
    [Fact]
    public async Task Gateway_IsNotReadyBeforeItKnowsItsStreams()
    {
        await using var gateway = Build(static _ => { });
        var streaming = gateway.Services.GetRequiredService<StanGateway>();
        streaming.Serve();

        var report = await gateway.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(TestContext.Current.CancellationToken);

        Assert.True(streaming.IsServing);
        Assert.Equal(HealthStatus.Unhealthy, report.Entries[nameof(ReadinessCheck)].Status);
    }

    [Fact]
    public async Task GrainTypes_StayKnownWhenTheLastSiloNamesNone()
    {
        var manifests = new Manifests();
        await using var gateway = Build(services => services.AddSingleton<IClusterManifestProvider>(manifests));
        var resolver = gateway.Services.GetRequiredService<GrainInterfaceTypeToGrainTypeResolver>();
        Assert.Equal(Manifests.Grain, resolver.GetGrainType(Manifests.Interface));

        manifests.HasSilo = false;

        Assert.Equal(Manifests.Grain, resolver.GetGrainType(Manifests.Interface));
    }

    private static WebApplication Build(Action<IServiceCollection> add)
    {
        var loaded = Loading.LoadText("""
            listen: "127.0.0.1:-1"
            cluster { name: c, listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:1"] }
            jetstream: on
            bayou { role: gateway }
            """);
        var options = Loading.Valid(loaded);
        var feature = new ServerFeature("Test", (builder, _) => add(builder.Logging.ClearProviders().Services));
        return GatewayHost.Build(options, loaded.Configuration, new ConfigSource(options, FileBudget.Of(0), () => loaded), [feature]);
    }

    private sealed class Lifecycle() : LifecycleSubject(NullLogger.Instance), IClusterClientLifecycle;

    private sealed class OneSilo(IPEndPoint address) : IGatewayListProvider
    {
        public TimeSpan MaxStaleness => TimeSpan.FromMilliseconds(50);

        public bool IsUpdatable => true;

        public Task InitializeGatewayListProvider() => Task.CompletedTask;

        public Task<IList<Uri>> GetGateways() => Task.FromResult<IList<Uri>>([address.ToGatewayUri()]);
    }

    private sealed class Manifests : IClusterManifestProvider
    {
        public static readonly GrainType Grain = GrainType.Create("grain");
        public static readonly GrainInterfaceType Interface = GrainInterfaceType.Create("interface");

        public bool HasSilo { get; set; } = true;

        public ClusterManifest Current
        {
            get
            {
                var silos = ImmutableDictionary<SiloAddress, GrainManifest>.Empty.Add(SiloAddress.New(IPAddress.Loopback, 0, 0), LocalGrainManifest);
                var properties = ImmutableDictionary.Create<string, string>(StringComparer.Ordinal)
                    .Add(WellKnownGrainTypeProperties.ImplementedInterfacePrefix + "0", Interface.ToString());
                var ofSilo = new GrainManifest(LocalGrainManifest.Grains.Add(Grain, new GrainProperties(properties)), LocalGrainManifest.Interfaces);
                return HasSilo ? new(new(1, 1), silos.Add(SiloAddress.New(IPAddress.Loopback, 1, 1), ofSilo)) : new(new(2, 2), silos);
            }
        }

        public IAsyncEnumerable<ClusterManifest> Updates => AsyncEnumerable.Empty<ClusterManifest>();

        public GrainManifest LocalGrainManifest { get; } =
            new(ImmutableDictionary<GrainType, GrainProperties>.Empty, ImmutableDictionary<GrainInterfaceType, GrainInterfaceProperties>.Empty);
    }
}
