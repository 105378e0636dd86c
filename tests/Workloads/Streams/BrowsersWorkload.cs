using System.Text.Json.Nodes;
using Bayou.Workloads.Clients;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Streams;

/// <summary>A log of events whose clients speak WebSocket, and log in by cookies where there are users. Pages of other origins are kept out.</summary>
public sealed class BrowsersWorkload(World world) : EventLogWorkload(world)
{
    private const string Origin = "http://shop.test";

    private readonly Dictionary<Account, Login> _users = [];

    public override double Share => 0.2;

    protected override string Stream => "CLICKS";

    protected override string Topic => "clicks";

    protected override Login Login => _users.GetValueOrDefault(Account) is not { } user
        ? new Login(Account, entry: null) { WebSocketHeaders = $"Origin: {Origin}\r\n" }
        : Random.Chance(0.5)
            ? new Login(Account, user.Entry) { WebSocketHeaders = "" }
            : new Login(Account, entry: null) { WebSocketHeaders = $"Origin: {Origin}\r\nCookie: who={user.User}; word={user.Password}\r\n" };

    public override void Configure()
    {
        foreach (var account in World.Accounts.Where(static account => !account.IsGlobal))
        {
            (_users[account] = account.AddUser($"browser-{account}")).Entry!["allowed_connection_types"] = new JsonArray("WEBSOCKET");
        }

        foreach (var site in World.Sites)
        {
            site.Settings["websocket"] = new JsonObject
            {
                ["no_tls"] = true,
                ["allowed_origins"] = new JsonArray(Origin),
                ["user_cookie"] = "who",
                ["pass_cookie"] = "word",
                ["handshake_timeout"] = Random.Pick("1s", "10s"),
                ["ping_interval"] = Random.Pick("1s", "5s", "2m"),
            };
            site.Processes.ForEach(static server => server.Settings.Block("websocket")["listen"] = server.ListenOf(Port.WebSocket));
        }
    }

    public override async Task SettleAsync()
    {
        await base.SettleAsync();
        var (server, status) = (Random.Pick(Site.Processes), 0);
        if (!await World.EventuallyAsync(async () => (status = await KnockAsync(server, "http://other.test")) != 0) || status != 403)
        {
            Ledger.Report("websocket: a page of another origin is not refused", $"{server} answers {status}");
        }

        if (_users.GetValueOrDefault(Account) is { } user)
        {
            await KeepOutAsync(user, "plain", "a user of WebSocket alone gets in without it");
            var mistyped = new Login(Account, entry: null) { WebSocketHeaders = $"Origin: {Origin}\r\nCookie: who={user.User}; word=not-{user.Password}\r\n" };
            await KeepOutAsync(mistyped, "mistyped", "a cookie with a wrong password gets in");
        }
    }

    private async Task KeepOutAsync(Login login, string role, string anomaly)
    {
        var client = Connect(Site, login, role);
        if (await client.WaitConnectedAsync(TimeSpan.FromSeconds(1)))
        {
            Ledger.Report($"websocket: {anomaly}", $"{client.Name} of {Account} at {client.Server}");
        }

        await client.CloseAsync();
    }

    /// <summary>Returns the status of a handshake; 0 without an answer.</summary>
    private async Task<int> KnockAsync(Server server, string origin)
    {
        var frames = new WebSocketFrames(Random);
        if (await Wire.OpenWebSocketAsync(World, server, frames, $"Origin: {origin}\r\n") is { } wire)
        {
            await World.InTimeAsync(wire.ReadAsync(static bytes => bytes.Length), TimeSpan.FromSeconds(2));
            wire.Reset();
        }

        return frames.Status;
    }
}
