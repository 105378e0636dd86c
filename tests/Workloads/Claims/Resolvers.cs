using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Claims;

/// <summary>
/// The servers of a site with an operator, and what they have been given. Of all JWTs and deletions of an account that a server has confirmed, the one that
/// was issued last must come to hold at all of them, in whatever order and by whatever way they came.
/// </summary>
internal sealed class Resolvers
{
    private readonly Workload _workload;
    private readonly Issuer _issuer;
    private readonly Login _administrator;
    private readonly List<AccountJwt> _held = [];
    private readonly List<AccountJwt> _preloaded = [];
    private readonly Dictionary<Company, long> _deletedAt = [];
    private readonly bool _allowsDeletion;

    /// <summary>Whether each server is a region of its own. Otherwise they are one cluster.</summary>
    private readonly bool _areRegions;

    public Resolvers(Workload workload, Issuer issuer)
    {
        (_workload, _issuer, _administrator) = (workload, issuer, issuer.Administrator.ToLogin());
        var random = workload.Random;
        Hands = new SiteOperator(workload, Site);
        (IsInMemory, _allowsDeletion, DoCachesPreload) = (random.Chance(0.2), random.Chance(0.9), random.Chance(0.5));
        var count = random.Pick(1, 2, 2, 3, 3);
        _areRegions = count > 1 && random.Chance(0.25);
        HasStreams = !_areRegions && random.Chance(0.45);
        if (count > 1)
        {
            Site.Settings.Block(_areRegions ? "gateway" : "cluster")["name"] = Site.Name;
        }

        for (var number = 1; number <= count; number++)
        {
            var server = World.AddServer(Site, $"signed-{number}");
            if (!HasStreams)
            {
                server.Settings.Remove("jetstream");
            }

            server.Settings["gateway"]?["name"] = server.Name;
            server.Settings["resolver"] = IsInMemory ? "MEMORY" : DrawResolver(server, isCache: number > 1 && random.Chance(0.55));
        }

        Site.Settings["cluster"]?["routes"] = Servers.Select(static server => $"nats://{server.AddressOf(Port.Routes)}").ToJson();
        Site.Settings["gateway"]?["gateways"] = new JsonArray(
            [.. Servers.Select(static server => new JsonObject { ["name"] = server.Name, ["url"] = $"nats://{server.AddressOf(Port.Regions)}" })]);
        Site.Settings["system_account"] = issuer.System.Key.Public;
        Site.Settings.Add(IsInMemory && random.Chance(0.5) ? new("trusted_keys", issuer.TrustedKeys.ToJson()) : new("operator", issuer.OperatorJwt));
        issuer.Signed.Where(jwt => jwt != issuer.SystemJwt && (IsInMemory || random.Chance(0.4))).ToList().ForEach(Preload);
        WritePreloads();
    }

    public Site Site { get; } = new("signed", SiteRole.Copy) { HasSignedAccounts = true };

    public SiteOperator Hands { get; }

    public List<Server> Servers => Site.Processes;

    public List<Server> Running => Servers.FindAll(static server => server.Machine.IsRunning);

    public List<Server> Caches { get; } = [];

    /// <summary>Whether no server has a directory, so that each begins with its preloads alone.</summary>
    public bool IsInMemory { get; }

    public bool HasStreams { get; }

    /// <summary>Whether the caches have the same preloads as the others, or only the system account.</summary>
    public bool DoCachesPreload { get; }

    public IReadOnlyList<Company> Pinned { get; private set; } = [];

    public RightsModel Model => new([.. _held], Pinned, World.Time.GetUtcNow().ToUnixTimeSeconds());

    private World World => _workload.World;

    public bool IsPreloaded(Company company) => _preloaded.Exists(jwt => jwt.Company == company);

    /// <summary>Puts a JWT into the settings. A running server that is no cache must read them before they change again.</summary>
    public void Preload(AccountJwt jwt)
    {
        _preloaded.RemoveAll(other => other.Company == jwt.Company);
        _preloaded.Add(jwt);
        Offer(jwt, winsTie: false);
        WritePreloads();
    }

    /// <summary>Takes an account out of the settings. A directory keeps it.</summary>
    public void Unload(Company company)
    {
        _preloaded.RemoveAll(jwt => jwt.Company == company);
        _held.RemoveAll(jwt => jwt.Company == company && IsInMemory);
        WritePreloads();
    }

    public void Pin(IReadOnlyList<Company> companies)
    {
        Pinned = companies;
        Site.Settings["resolver_pinned_accounts"] = companies.Select(static company => company.Key.Public).ToJson();
    }

    /// <summary>Starts a server. One without a directory has forgotten all pushes, so the operator writes them into its settings.</summary>
    public void Start(Server server)
    {
        _held.Where(_ => IsInMemory).ToList().ForEach(Preload);
        server.Start();
    }

    public async Task ReloadAsync()
    {
        foreach (var server in Running)
        {
            await Hands.ReloadAsync(server);
        }
    }

    /// <summary>Waits until each server is connected to all others, and serves its streams.</summary>
    public async Task JoinAsync()
    {
        foreach (var server in Servers.Concat(Servers))
        {
            await Hands.RequireAsync("claims: a server lacks a connection to another", () => server.Name, () => IsJoinedAsync(server));
            await Hands.WaitForAsync(server, "/healthz", "a start");
        }
    }

    /// <summary>Pushes a JWT, and returns whether it was confirmed, and whether it should have been by a server that has missed nothing.</summary>
    public async Task<(bool IsConfirmed, bool IsDue)> PushAsync(AccountJwt jwt, bool isForged = false)
    {
        var subject = IsInMemory || _workload.Random.Chance(0.3) ? $"$SYS.REQ.ACCOUNT.{jwt.Company.Key.Public}.CLAIMS.UPDATE" : "$SYS.REQ.CLAIMS.UPDATE";
        return (await ChangeAsync(subject, jwt.Text), !isForged && Offer(jwt, winsTie: true));
    }

    /// <summary>The same for a deletion.</summary>
    public async Task<(bool IsConfirmed, bool IsDue)> DeleteAsync(Deletion deletion)
    {
        var isConfirmed = await ChangeAsync("$SYS.REQ.CLAIMS.DELETE", deletion.Text);
        if (_allowsDeletion)
        {
            _deletedAt[deletion.Company] = Math.Max(deletion.IssuedAt, _deletedAt.GetValueOrDefault(deletion.Company));
            _held.RemoveAll(jwt => jwt.Company == deletion.Company && jwt.IssuedAt <= deletion.IssuedAt);
        }

        return (isConfirmed, _allowsDeletion && Model.Find(deletion.Company) is null);
    }

    /// <summary>Sends a request of the system account to a running server, and collects answers until there are enough or the time is up.</summary>
    public async Task<List<string>> AskAsync(string subject, string body, Predicate<List<string>> areEnough)
    {
        var (server, answers) = (_workload.Random.Pick(Running), new List<string>());
        var (client, enough) = (_workload.Connect(() => [server], _administrator, "nsc"), new TaskCompletionSource());
        var inbox = client.NewInbox();
        client.Subscribe(inbox, answer =>
        {
            answers.AddRange(answer.Status == NatsMessage.NoResponders ? [] : [answer.Text]);
            if (areEnough(answers))
            {
                enough.TrySetResult();
            }
        });
        if (await client.WaitAdmittedAsync() == true && client.Publish(subject, Encoding.ASCII.GetBytes(body), replyTo: inbox))
        {
            await World.InTimeAsync(enough.Task, TimeSpan.FromSeconds(2));
        }

        await client.CloseAsync();
        return answers;
    }

    private async Task<bool> IsJoinedAsync(Server server)
    {
        var page = await Hands.ReadAsync(server, _areRegions ? "/gatewayz" : "/routez");
        var others = _areRegions
            ? Math.Min(page?["inbound_gateways"]?.AsObject().Count ?? 0, page?["outbound_gateways"]?.AsObject().Count ?? 0)
            : page?["routes"]!.AsArray().DistinctBy(static route => (string?)route!["remote_id"]).Count();
        return others == Servers.Count - 1;
    }

    /// <summary>Repeats a request until a server answers that is no cache, and returns whether it has agreed.</summary>
    private async Task<bool> ChangeAsync(string subject, string body)
    {
        JsonNode? answer = null;
        await Hands.RequireAsync(
            "claims: a request of the operator is never answered",
            () => subject,
            async () => (answer = Find(await AskAsync(subject, body, answers => Find(answers) is not null))) is not null);
        return answer!["error"] is null;

        JsonNode? Find(List<string> answers) =>
            answers.Select(static text => JsonNode.Parse(text)).FirstOrDefault(one => !Caches.Exists(cache => cache.Name == (string?)one!["server"]!["name"]));
    }

    private bool Offer(AccountJwt jwt, bool winsTie)
    {
        var known = _held.Find(other => other.Company == jwt.Company);
        if (known?.IssuedAt > jwt.IssuedAt || (known?.IssuedAt == jwt.IssuedAt && !winsTie) || _deletedAt.GetValueOrDefault(jwt.Company) >= jwt.IssuedAt)
        {
            return false;
        }

        _held.RemoveAll(other => other.Company == jwt.Company);
        _held.Add(jwt);
        return true;
    }

    private JsonObject DrawResolver(Server server, bool isCache)
    {
        var random = _workload.Random;
        var block = new JsonObject { ["type"] = isCache ? "cache" : "full", ["dir"] = $"{server.Machine.StoreDirectory}-accounts", ["timeout"] = "1s" };
        if (isCache)
        {
            Caches.Add(server);
            return block.Merge(random.Chance(0.7) ? new JsonObject { ["ttl"] = "1s" } : new JsonObject { ["limit"] = random.Pick(2, 3, 100) });
        }

        return block.Merge(new JsonObject
        {
            ["allow_delete"] = _allowsDeletion, ["hard_delete"] = _allowsDeletion && random.Chance(0.3), ["interval"] = random.Pick("5s", "1m", "1h"),
        });
    }

    private void WritePreloads() => Servers.ForEach(server => server.Settings["resolver_preload"] = new JsonObject(
        _preloaded.Where(_ => DoCachesPreload || !Caches.Contains(server)).Prepend(_issuer.SystemJwt)
            .Select(static jwt => KeyValuePair.Create(jwt.Company.Key.Public, (JsonNode?)jwt.Text))));
}
