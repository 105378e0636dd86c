using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Administration;

/// <summary>Gives each test a server of its own, on which channels can become streams.</summary>
public abstract class ChannelTests : IAsyncLifetime
{
    private static readonly HttpClient Http = new();

    private protected TemporaryDirectory Folder { get; } = new();

    private protected ServerProcess Server { get; private set; } = null!;

    private protected StreamClient Streams { get; private set; } = null!;

    private protected NatsConnection Nats => Streams.Connection;

    protected virtual string Configuration => "";

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(Folder.File("server.conf"), Configuration);
        Server = await ServerProcess.StartAsync(new ServerLaunch { Directory = Folder.File("data"), Flags = ["-js", "-c", Folder.File("server.conf")] });
        Streams = await StreamClient.ConnectAsync(Server);
    }

    public async ValueTask DisposeAsync()
    {
        await Streams.DisposeAsync();
        await Server.DisposeAsync();
        Folder.Dispose();
        GC.SuppressFinalize(this);
    }

    private protected async Task RestartAsync(string configuration)
    {
        await Streams.DisposeAsync();
        await Server.StopAsync();
        await Server.DisposeAsync();
        await File.WriteAllTextAsync(Folder.File("server.conf"), configuration);
        Server = await Server.StartAgainAsync();
        Streams = await StreamClient.ConnectAsync(Server);
    }

    private protected async Task DeleteAsync(string channel, int sequence)
    {
        using var answer = await Http.PostAsJsonAsync(new Uri(Server.Monitoring, "/bayou/channels/delete_message"), new { channel, sequence });
        answer.EnsureSuccessStatusCode();
    }

    private protected async Task<JsonElement> CaptureAsync(string channel, string retention = "limits")
    {
        var config = JsonObject.Create((await Nats.AskJetStreamAsync($"STREAM.INFO.{channel}")).GetProperty("config"))!;
        (config["retention"], config["metadata"]!["bayou.capture"]) = (retention, "on");
        return await Nats.AskJetStreamAsync($"STREAM.UPDATE.{channel}", config.ToJsonString());
    }
}
