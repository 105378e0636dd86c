using System.Text;
using Bayou.Workloads.Clients.Http;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Operators;

/// <summary>
/// Reads the pages of monitoring and administration, at the monitoring port and through the client port. Under faults a page may be unavailable, but never
/// broken. Afterwards all are served, and all probes are 200.
/// </summary>
public sealed class MonitoringWorkload(World world) : Workload(world)
{
    private const string Administration = "/bayou/";

    private static readonly string[] Texts = ["/", "/metrics/jetstream", "/livez", "/readyz", "/startupz", "/streaming"];

    /// <summary>Texts of the telemetry, which listens to all meters of its process, so that a simulated server has none.</summary>
    private static readonly string[] Metrics = ["/metrics", "/metrics/consumers"];

    /// <summary>Pages for administrators alone.</summary>
    private static readonly string[] Contents = ["/bayou/keys", "/bayou/messages"];

    private static readonly string[] Pages =
    [
        .. Texts, "/varz", "/connz?subs=detail&auth=1", "/connz?state=all&sort=pending", "/routez?subs=1", "/subsz?subs=1", "/accountz", "/accountz?acc=SYS",
        "/accstatz?unused=1", "/jsz", "/jsz?accounts=1&streams=1&consumers=1&config=1&raft=1", "/leafz?subs=1", "/gatewayz?accs=1", "/healthz?details=1",
        "/healthz?js-meta-only=1", "/streaming/serverz", "/streaming/storez", "/streaming/clientsz?subs=1", "/streaming/channelsz?subs=1", "/bayou/summary",
        "/bayou/streams", "/bayou/consumers", "/bayou/clients", "/bayou/cluster?disk=1", "/bayou/groups", "/bayou/channels", "/bayou/subscriptions",
        "/bayou/buckets", "/bayou/object_stores", "/bayou/regions", "/bayou/homes", "/bayou/keys", "/bayou/openapi.json",
    ];

    private static readonly string[] SystemRequests =
    [
        "SERVER.PING", "SERVER.PING.IDZ", "SERVER.PING.STATSZ", "SERVER.PING.VARZ", "SERVER.PING.CONNZ", "SERVER.PING.SUBSZ", "SERVER.PING.ROUTEZ",
        "SERVER.PING.ACCOUNTZ", "SERVER.PING.ACCSTATZ", "SERVER.PING.LEAFZ", "SERVER.PING.GATEWAYZ", "SERVER.PING.JSZ", "SERVER.PING.HEALTHZ",
        "ACCOUNT.PING.STATZ", "ACCOUNT.SYS.INFO", "ACCOUNT.SYS.CONNZ", "ACCOUNT.SYS.SUBSZ", "ACCOUNT.SYS.CONNS", "USER.INFO",
    ];

    private readonly Dictionary<Site, NatsClient> _clients = [];

    public override double Share => 0.15;

    private string[] Offered => World.Stage.IsSimulated ? Pages : [.. Pages, .. Metrics];

    public override async Task RunAsync()
    {
        while (await PauseAsync(1))
        {
            var site = Random.Pick(World.Sites);
            var page = Random.Pick<string>([.. Offered, .. Random.Chance(0.3) ? await ListDetailsAsync(site, most: 5) : []]);
            await (Random.Next(5) switch
            {
                0 => AskSystemAsync(site, Random.Pick(SystemRequests)),
                1 when IsAtClientPort(page) => AskAsync(site, page),
                _ => GetAsync(Random.Pick(IsOfAdministration(page) ? site.Servers : site.Processes), page),
            });
        }
    }

    public override async Task SettleAsync()
    {
        await Task.WhenAll(World.Sites.Select(site => new SiteOperator(this, site).CheckHealthAsync()));
        var hands = new SiteOperator(this, Random.Pick(World.Sites));
        foreach (var page in Offered.Concat(await ListDetailsAsync(hands.Site, most: 2)))
        {
            var server = Random.Pick(IsOfAdministration(page) ? hands.Site.Servers : hands.Site.Processes);
            await RequireAsync(hands, PathOf(page), () => GetAsync(server, page));
            if (IsAtClientPort(page) && Random.Chance(0.5))
            {
                await RequireAsync(hands, $"{PathOf(page)} through the client port", () => AskAsync(hands.Site, page));
            }

            // On processes the caller is on the server's machine, and needs no login.
            if (World.Stage.IsSimulated && Contents.Contains(PathOf(page))
                && await HttpAnswer.GetAsync(World, server, page, logsIn: false) is { Status: HttpAnswer.Ok })
            {
                Ledger.Report($"monitoring: {PathOf(page)} is served without a login", $"{server}");
            }
        }

        foreach (var request in SystemRequests)
        {
            await RequireAsync(hands, request, () => AskSystemAsync(hands.Site, request));
        }
    }

    private static string PathOf(string page) => page.Split('?')[0];

    private static bool IsOfAdministration(string page) => page.StartsWith(Administration, StringComparison.Ordinal);

    private static bool IsAtClientPort(string page) => IsOfAdministration(page) && !page.EndsWith(".json", StringComparison.Ordinal);

    private async Task RequireAsync(SiteOperator hands, string what, Func<Task<HttpAnswer?>> read)
    {
        // The stream or consumer of a page with details may be gone by now.
        var (answer, mayBeGone) = ((HttpAnswer?)null, !Array.Exists(Pages, page => PathOf(page) == what.Split(' ')[0]) && IsOfAdministration(what));
        if (!await World.EventuallyAsync(async () => (answer = await read())?.Status == HttpAnswer.Ok || (mayBeGone && answer?.Status is 404 or 409)))
        {
            Ledger.Report($"monitoring: {what} is never served after the faults", $"{hands.Site} last gives {answer?.ToString() ?? "no answer"}");
        }
    }

    /// <summary>Pages of single streams and consumers, which other workloads have made.</summary>
    private async Task<List<string>> ListDetailsAsync(Site site, int most)
    {
        var page = await new SiteOperator(this, site).ReadAsync(Random.Pick(site.Servers), "/bayou/consumers?protocol=jetstream");
        var rows = page?["consumers"]!.AsArray().ToArray() ?? [];
        Random.Shuffle(rows);
        return
        [
            .. from row in rows.Take(most)
               let stream = $"stream={Uri.EscapeDataString((string)row!["stream"]!)}"
               let consumer = $"consumer={Uri.EscapeDataString((string)row["name"]!)}"
               from detail in (string[])[$"stream?{stream}", $"messages?{stream}&limit=5", $"consumer?{stream}&{consumer}"]
               select Administration + detail,
        ];
    }

    private async Task<HttpAnswer?> GetAsync(Server server, string page) =>
        Judge(PathOf(page), $"{page} at {server}", await HttpAnswer.GetAsync(World, server, page, seconds: 12));

    private async Task<HttpAnswer?> AskAsync(Site site, string page)
    {
        var (subject, body) = ($"$JS.API.BAYOU.{PathOf(page)[Administration.Length..].Replace('/', '.')}", new List<byte>());
        var part = await ClientOf(site).RequestAsync(subject, Encoding.UTF8.GetBytes(page.Split('?').ElementAtOrDefault(1) ?? ""));
        while (part?.Headers["Bayou-Next"] is { } next)
        {
            body.AddRange(part.Payload);
            part = await ClientOf(site).RequestAsync("$JS.API.BAYOU.next", Encoding.UTF8.GetBytes(next));
        }

        // An error in place of a later part stands for itself.
        var status = part?.Headers["Bayou-Status"] is { } text ? int.Parse(text, provider: null) : 0;
        var answer = status == 0 ? null : new HttpAnswer(status, [.. status == HttpAnswer.Ok ? body : [], .. part!.Payload]);
        return Judge($"{PathOf(page)} through the client port", $"{page} at {site}", answer);
    }

    private async Task<HttpAnswer?> AskSystemAsync(Site site, string request) => Judge(
        request,
        $"{site}",
        await ClientOf(site).RequestAsync($"$SYS.REQ.{request}", []) is { Status: 0 } answer ? new HttpAnswer(HttpAnswer.Ok, answer.Payload) : null);

    private NatsClient ClientOf(Site site) => _clients.GetValueOrDefault(site) ?? (_clients[site] = Connect(site, World.System.Owner, "reader"));

    private HttpAnswer? Judge(string what, string where, HttpAnswer? answer)
    {
        Ledger.Count($"pages: {(answer is null ? "no answer" : answer.Status)}");
        if (answer is { Status: not (HttpAnswer.Ok or HttpAnswer.Unavailable or 404 or 409) })
        {
            Ledger.Report($"monitoring: {what} answers {answer.Status}", $"{where}: {answer}");
        }
        else if (answer is { Status: HttpAnswer.Ok } && !Texts.Concat(Metrics).Contains(what) && answer.ReadJson() is null)
        {
            Ledger.Report($"monitoring: {what} is no JSON", $"{where}: {answer}");
        }

        return answer;
    }
}
