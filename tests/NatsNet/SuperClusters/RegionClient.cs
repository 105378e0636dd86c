using System.Text.Json;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;

namespace Bayou.NatsNet.SuperClusters;

/// <summary>A client of one server in a super-cluster.</summary>
internal sealed class RegionClient : IAsyncDisposable
{
    private const string Accounts = """
        accounts {
          APP { jetstream: enabled, users: [{ user: app, password: app }] }
          SMALL { jetstream { max_streams: 3, max_file: 100000 }, users: [{ user: small, password: small }] }
          SYS { users: [{ user: sys, password: sys }] }
        }
        system_account: SYS
        no_auth_user: app
        """;

    public RegionClient(ServerProcess server, string user = "app")
    {
        Nats = new NatsConnection(new NatsOpts
        {
            Url = $"nats://127.0.0.1:{server.Port}",
            AuthOpts = new() { Username = user, Password = user },
            ConnectTimeout = Timeouts.Long,
        });
        Js = new NatsJSContext(Nats);
    }

    public NatsConnection Nats { get; }

    public NatsJSContext Js { get; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static RegionPlan Plan(string name, int size = 1, string? clusterId = null, string jetStream = "") => new(name)
    {
        Size = size,
        Settings = $$"""
            jetstream { store_dir: "js", {{jetStream}} }
            streaming { cluster_id: {{clusterId ?? name}} }
            server_tags: [in-{{name}}]
            {{Accounts}}
            """,
    };

    /// <summary>A stream whose subjects begin with its name.</summary>
    public static StreamConfig Stream(string name, string? cluster = null) =>
        new(name, [$"{name}.>"]) { Placement = cluster is null ? null : new() { Cluster = cluster } };

    public async Task<JsonElement> AskAsync(string subject, string body = "") => JsonElement.Parse(
        (await Nats.RequestAsync<string, string>(subject, body, replyOpts: new() { Timeout = Timeouts.Long }, cancellationToken: Token)).Data!);

    /// <summary>The code of a request's error; 0 for none.</summary>
    public async Task<int> ErrorOfAsync(string subject, string body = "") =>
        (await AskAsync(subject, body)).TryGetProperty("error", out var error) ? error.GetProperty("err_code").GetInt32() : 0;

    /// <summary>False also while a request has no responders, or no answer within a moment.</summary>
    public async Task<bool> SucceedsAsync(string subject, string body)
    {
        try
        {
            var answer = await Nats.RequestAsync<string, string>(subject, body, cancellationToken: Token);
            return !JsonElement.Parse(answer.Data!).TryGetProperty("error", out _);
        }
        catch (NatsException exception) when (exception is NatsNoRespondersException or NatsNoReplyException)
        {
            return false;
        }
    }

    /// <summary>Waits until another client's server can send to the earlier subscriptions at this one's. A new connection brings them in any order.</summary>
    public async Task BeKnownToAsync(RegionClient other)
    {
        for (var round = 0; round < 2; round++)
        {
            await using var mark = await Nats.SubscribeCoreAsync<string>(UniqueName.Inbox(), cancellationToken: Token);
            await Eventually.HoldsAsync(async () =>
            {
                await other.Nats.PublishAsync(mark.Subject, "mark", cancellationToken: Token);
                return mark.Msgs.TryRead(out _);
            });
        }
    }

    public async Task<StreamInfo> InfoAsync(string stream) => (await Js.GetStreamAsync(stream, cancellationToken: Token)).Info;

    public async Task<string?> CreateAsync(StreamConfig config) => (await Js.CreateStreamAsync(config, Token)).Info.Cluster?.Name;

    public async Task<int> RefusalOfAsync(StreamConfig config) => (await Assert.ThrowsAsync<NatsJSApiException>(() => CreateAsync(config))).Error.ErrCode;

    public async Task<PubAckResponse> PublishAsync(string subject, string data = "x")
    {
        var ack = await Js.PublishAsync(subject, data, cancellationToken: Token);
        ack.EnsureSuccess();
        return ack;
    }

    public Task ReachAsync(string stream, long messages) => Eventually.HoldsAsync(async () => (await InfoAsync(stream)).State.Messages == messages);

    public ValueTask DisposeAsync() => Nats.DisposeAsync();
}
