using System.Net;
using System.Text;
using System.Text.Json;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan.Partitioning;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>The endpoints under <c>/bayou</c>, without a server around them.</summary>
internal sealed class AdministrationPort
{
    public FakeAdministration Cluster { get; init; } = new();

    public FakeChannelAdministration Channels { get; init; } = new();

    public FakeMessageAdministration Messages { get; init; } = new();

    public FakeBucketAdministration Buckets { get; init; } = new();

    public FakeLiveMigrationAdministration Mirror { get; init; } = new();

    public FakeBackupAdministration Backups { get; init; } = new();

    public IStreamAdministration? JetStream { get; init; }

    public Partition? Partition { get; init; }

    /// <summary>Paths of the endpoints, with the methods of each.</summary>
    public IEnumerable<(IReadOnlyList<string> Methods, string Path)> Endpoints()
    {
        using var services = Services();
        return [.. Map(services).Select(static endpoint =>
            (endpoint.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods, endpoint.RoutePattern.RawText!))];
    }

    public async Task<(int Status, JsonElement Content)> SendAsync(
        string method, string path, string query = "", string body = "",
        string contentType = "application/json", string? origin = null, string remote = "127.0.0.1", string host = "127.0.0.1")
    {
        await using var services = Services();
        var endpoint = Map(services).Single(candidate => candidate.RoutePattern.RawText == path);
        var output = new MemoryStream();
        var context = new DefaultHttpContext
        {
            RequestServices = services,
            Connection = { RemoteIpAddress = IPAddress.Parse(remote) },
            Request =
                { Method = method, Host = new HostString(host, 8222), Path = path, QueryString = new QueryString(query), ContentType = contentType,
                    Body = new MemoryStream(Encoding.UTF8.GetBytes(body)) },
            Response = { Body = output },
        };
        if (origin is not null)
        {
            context.Request.Headers.Origin = origin;
        }

        await endpoint.RequestDelegate!(context);
        return (context.Response.StatusCode, JsonElement.Parse(output.ToArray()));
    }

    /// <summary>The server has the account EAST beside its built-in ones.</summary>
    private static AccountTable Accounts()
    {
        var accounts = new AccountTable(new SubjectRouter(), TimeProvider.System);
        accounts.Apply(new GatewayOptions { Accounts = [new AccountOptions { Name = "EAST" }] });
        return accounts;
    }

    private static IEnumerable<RouteEndpoint> Map(ServiceProvider services)
    {
        var routes = new Routes(services);
        routes.MapAdministration();
        return routes.DataSources.SelectMany(static source => source.Endpoints).OfType<RouteEndpoint>();
    }

    public ServiceProvider Services()
    {
        var services = new ServiceCollection()
            .AddRouting()
            .AddLogging()
            .AddAdministration()
            .AddSingleton(Accounts())
            .AddSingleton<IClusterAdministration>(Cluster)
            .AddSingleton<IChannelAdministration>(Channels)
            .AddSingleton<IClientAdministration>(new FakeClientAdministration())
            .AddSingleton<IMessageAdministration>(Messages)
            .AddSingleton<IBucketAdministration>(Buckets)
            .AddSingleton<IObjectAdministration>(new FakeObjectAdministration())
            .AddSingleton<ILiveMigrationAdministration>(Mirror)
            .AddSingleton<IBackupAdministration>(Backups)
            .AddSingleton(new ServerIdentity("test", default))
            .AddSingleton(new StreamingOptions())
            .AddSingleton(TimeProvider.System)
            .AddSingleton<CurrentSettings>(new ReloadableSettings(new GatewayOptions(), TimeProvider.System));
        if (JetStream is not null)
        {
            services.AddSingleton(JetStream);
        }

        return (Partition is null ? services : services.AddSingleton(Partition)).BuildServiceProvider();
    }

    /// <summary>Route builder that needs no server.</summary>
    private sealed class Routes(IServiceProvider services) : IEndpointRouteBuilder
    {
        public IServiceProvider ServiceProvider => services;

        public ICollection<EndpointDataSource> DataSources { get; } = [];

        public IApplicationBuilder CreateApplicationBuilder() => new ApplicationBuilder(services);
    }
}
