using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Operators;

/// <summary>The rounds for the password of the routes in <c>docs/operate/add-tls.md</c>, and a new password for a user.</summary>
internal sealed class PasswordChanges(SiteOperator hands)
{
    private const string Other = "other_password";

    private World World => hands.World;

    private JsonObject Cluster => hands.Site.Settings.Block("cluster");

    /// <summary>Adds a password to the routes, or changes it.</summary>
    public async Task ChangeForRoutesAsync()
    {
        var (login, password) = (Cluster.Block("authorization"), $"password-{World.Now.Ticks}");
        var former = (string?)login["password"];
        if (former is null)
        {
            login["user"] = "route";
            Send(password, other: "");
            await hands.RestartEachAsync();
        }
        else
        {
            login[Other] = password;
            await hands.ReloadEachAsync();
            Send(password, former);
            await hands.ReloadEachAsync();
        }

        login.Remove(Other);
        await hands.ReloadEachAsync();
        World.Ledger.Count($"operations: password of routes {(former is null ? "added" : "changed")}");
    }

    /// <summary>Gives a connected user another password. No server may keep or admit a client with the former one, and the new one must work.</summary>
    public async Task ChangeForUserAsync(Login login)
    {
        var stale = hands.Workload.Connect(hands.Site, new Login(login.Account, login.Entry!.DeepClone().AsObject()), "stale");
        await stale.WaitConnectedAsync(TimeSpan.FromSeconds(3));
        login.Entry["password"] = $"password-{World.Now.Ticks}";
        await hands.ReloadEachAsync();
        await World.WaitAsync(1);
        if (await ServesAsync(stale))
        {
            World.Ledger.Report("user: is served with a password that a reload has changed", $"{stale.Name} at {stale.Server}");
        }

        await stale.CloseAsync();
        var fresh = hands.Workload.Connect(hands.Site, login, "fresh");
        await hands.RequireAsync("user: never gets in with a new password", () => fresh.Name, () => ServesAsync(fresh));
        await fresh.CloseAsync();
        World.Ledger.Count("operations: password of a user changed");
    }

    private static async Task<bool> ServesAsync(NatsClient client) => await client.WaitConnectedAsync(TimeSpan.FromSeconds(1)) && await client.FlushAsync();

    private void Send(string password, string other)
    {
        var login = Cluster.Block("authorization");
        (login["password"], login[Other]) = (password, other);
        Cluster["routes"] = Cluster.List("routes").Select(url => $"nats://{login["user"]}:{password}@{new Uri((string)url!).Authority}").ToJson();
    }
}
