using System.Diagnostics.Metrics;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Clients;
using Bayou.Gateway.JetStream;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt;

/// <summary>Adds the protocol of MQTT.</summary>
public static class MqttServices
{
    /// <summary>Adds nothing unless MQTT has a port. Without the services of <see cref="JetStreamServices.AddJetStreamGateway"/>, a hub stores.</summary>
    public static IServiceCollection AddMqtt(this IServiceCollection services, GatewayOptions options) => options.Mqtt.Port is null
        ? services
        : services
            .AddSingleton(CreateAccounts)
            .AddSingleton<SessionsPage>()
            .AddSingleton(static provider => ActivatorUtilities.CreateInstance<MqttGateway>(provider, provider.GetRequiredService<ILogger<MqttGateway>>()))
            .AddSingleton<IClientDialects>(static provider => provider.GetRequiredService<MqttGateway>())
            .AddHostedService(static provider => provider.GetRequiredService<MqttGateway>());

    /// <summary>Maps the page of the sessions, if MQTT is served.</summary>
    public static IEndpointRouteBuilder MapMqttMonitoring(this IEndpointRouteBuilder endpoints)
    {
        if (endpoints.ServiceProvider.GetService<SessionsPage>() is { } page)
        {
            endpoints.MapGet("/mqttz", page.AnswerAsync);
        }

        return endpoints;
    }

    /// <summary>Creates the metrics, which are read only when a collector asks for them. docs/reference/metrics.md lists them.</summary>
    internal static void Measure(IMeterFactory meters, Func<IEnumerable<MqttAccount>> accounts)
    {
        var meter = meters.Create(GatewayMetrics.MeterName);
        meter.CreateObservableUpDownCounter(
            "bayou.mqtt.connections", () => accounts().Sum(static account => account.Owners.All.Length), "{connection}", "MQTT clients of this server.");
        meter.CreateObservableUpDownCounter(
            "bayou.mqtt.sessions.away", () => accounts().Sum(static account => account.Sweeper.AwayCount), "{session}",
            "MQTT sessions of the cluster whose clients are not connected.");
        meter.CreateObservableUpDownCounter(
            "bayou.mqtt.messages.stored", () => accounts().Sum(static account => account.Sweeper.LogCount), "{message}",
            "Messages of QoS 1 and 2 that the cluster keeps for sessions.");
    }

    private static MqttAccounts CreateAccounts(IServiceProvider provider)
    {
        var (jetStream, time) = (provider.GetService<JetStreamGateway>(), provider.GetRequiredService<TimeProvider>());
        var logger = provider.GetRequiredService<ILogger<MqttGateway>>();
        var streams = new StreamServices(
            provider.GetRequiredService<IGrainFactory>(), provider.GetRequiredService<ChannelClient>(), provider.GetRequiredService<PublishBacklog>(),
            jetStream?.Encryption ?? RecordEncryption.None, time, logger);
        var accounts = new MqttAccounts(
            jetStream, streams, provider.GetRequiredService<CurrentSettings>(), provider.GetRequiredService<ServerIdentity>().Id,
            new MqttFormats(jetStream, provider.GetService<RouteMesh>()));
        Measure(provider.GetRequiredService<IMeterFactory>(), () => accounts.All);
        return accounts;
    }
}
