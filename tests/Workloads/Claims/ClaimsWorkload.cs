using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Claims;

/// <summary>
/// A site of its own, whose accounts an operator signs. In each round the operator pushes, deletes, preloads and reloads, while servers end or are cut off and
/// clients come. When that has had the time that the manual names, older and new connections must have exactly the rights that the claims now give.
/// </summary>
public sealed class ClaimsWorkload(World world) : Workload(world)
{
    private const int LeastRounds = 3;

    /// <summary>A round with caches lasts ten times as long as one without, and costs no more. In a long storm, all sites have so many.</summary>
    private const int MostRounds = 30;

    /// <summary>Seconds until a push holds. A server asks for an account at most once a second.</summary>
    private const double AtOnce = 1.5;

    /// <summary>Seconds between a server's rounds of upkeep, with some to spare for its lookups.</summary>
    private const double Upkeep = 13;

    /// <summary>Seconds between the times when a cache asks for all its accounts.</summary>
    private const double CacheInterval = 60;

    private readonly List<SignedUser> _users = [];
    private readonly List<Deletion> _deletions = [];
    private readonly List<Task> _arrivals = [];
    private readonly List<Server> _cutOff = [];
    private Issuer _issuer = null!;
    private Resolvers _resolvers = null!;
    private Visitors _visitors = null!;
    private Porter _porter = null!;
    private Archives _archives = null!;

    /// <summary>Whether a server may have missed something in this round.</summary>
    private bool _isTroubled;

    /// <summary>Seconds that the changes of this round may take to hold everywhere, once all servers have their routes.</summary>
    private double _settling;

    public override bool Fits => !World.Options.IsSoak;

    public override double Share => 0.12;

    private bool HasCaches => _resolvers.Caches.Count > 0;

    public override void Configure()
    {
        _issuer = new Issuer(World, Random);
        _resolvers = new Resolvers(this, _issuer);
        (_porter, _archives) = (new Porter(this, _issuer, _users), new Archives(this, _resolvers.Site));
        var (sentinel, isDefault) = (_issuer.Sentinel.Issue(_issuer.Sentinel.Key.Public), Random.Chance(0.5));
        _resolvers.Site.Settings["default_sentinel"] = isDefault ? sentinel : "";
        _visitors = new Visitors(this, _issuer, isDefault ? "" : sentinel);
        _resolvers.Pin(Random.Chance(0.15) ? DrawPins() : []);
        _resolvers.Servers.ForEach(static server => server.WriteConfiguration());
    }

    public override async Task SetUpAsync()
    {
        var more = _resolvers.HasStreams ? " and streams" : _resolvers.Site.Settings.ContainsKey("gateway") ? " and a region of its own" : "";
        _resolvers.Servers.ForEach(server => Tell($"{server} has {server.Settings["resolver"]!.ToJsonString()}{more}"));
        _issuer.Companies.Concat(_issuer.Companies).Concat(_issuer.Companies).ToList().ForEach(AddUser);
        _resolvers.Servers.ForEach(_resolvers.Start);
        await _resolvers.JoinAsync();
        foreach (var company in _issuer.Companies.Append(_issuer.Gate).Where(company => !_resolvers.IsPreloaded(company)))
        {
            await PushAsync(_issuer.LatestOf(company), "pushes");
        }

        foreach (var keeper in _issuer.Companies.Select(_issuer.NewKeeper).Where(keeper => _resolvers.HasStreams && _resolvers.Model.Judge(keeper) is not null))
        {
            await _archives.CreateAsync(keeper);
        }
    }

    public override async Task RunAsync()
    {
        for (var round = 0; round <= LeastRounds || (World.IsStorming && round <= MostRounds); round++)
        {
            var mayFail = Random.Chance(0.35);
            for (var left = round == 0 ? 0 : Random.Next(1, mayFail ? 9 : 4); left > 0; left--)
            {
                await (mayFail && Random.Chance(0.4) ? TroubleAsync() : ChangeAsync());
                await World.WaitAsync(Random.Seconds(0.001, mayFail ? 8 : 0.5).TotalSeconds);
            }

            await CalmDownAsync();
            await CheckAsync();
            await _visitors.ThinOutAsync();
        }

        foreach (var company in _archives.Companies)
        {
            _resolvers.Preload(_issuer.Sign(_issuer.LatestOf(company) with { Expires = 0 }));
        }

        await ReloadAsync(() => _resolvers.Pin([]));
        await _archives.CheckAsync();

        // They would only cost time while the other workloads settle.
        await Task.WhenAll(_resolvers.Servers.Select(static server => server.Machine.StopAsync()));
    }

    private void AddUser(Company company)
    {
        var user = _issuer.DrawUser($"{company}{_users.Count}", company);
        _users.Add(user);
        Tell($"signs {user}{(user.IsGuest ? ", a guest," : "")} for {user.Grants?.ToString() ?? "its key's scope"}");
    }

    private void Await(double seconds) => _settling = Math.Max(_settling, seconds);

    private async Task ChangeAsync()
    {
        if (!_resolvers.Running.Except(_resolvers.Caches).Any())
        {
            Start(_resolvers.Servers[0]);
        }

        // An account that is gone comes back soon, since it hides all else.
        var absent = _issuer.Companies.Append(_issuer.Gate).FirstOrDefault(one => _resolvers.Model.Find(one) is null && Random.Chance(0.4));
        var company = absent ?? (Random.Chance(0.12) ? _issuer.Gate : Random.Pick(_issuer.Companies));
        var (draw, mayPush) = (Random.Next(20), !_resolvers.IsInMemory || _resolvers.IsPreloaded(company));
        var stale = Random.Pick(_issuer.Signed.FindAll(jwt => jwt.Company == company));
        var (claims, change) = _issuer.Edit(company, _users);
        Arrive(company);
        await (draw switch
        {
            < 2 when !_resolvers.IsInMemory => DeleteAsync(company),
            2 or 3 when mayPush => PushAsync(stale, "pushes once more"),
            4 => PushAsync(_issuer.Forge(company), "pushes a forgery of", isForged: true),
            5 when MayPreloadAgain(stale) => PreloadAsync(stale, "preloads once more"),
            6 when Step($"takes {company} out of the preloads") => ReloadAsync(() => _resolvers.Unload(company)),
            7 => PinAsync(),
            8 when Step("reloads") => _resolvers.ReloadAsync(),
            > 10 when mayPush => PushAsync(_issuer.Sign(claims, isHasty: MayBeHasty(claims)), $"{company} {change}; pushes"),
            _ => PreloadAsync(_issuer.Sign(claims), $"{company} {change}; preloads"),
        });
        Arrive(company);
    }

    /// <summary>Whether to sign in the second of the JWT before. Only a single server can tell which of the two has come later.</summary>
    private bool MayBeHasty(AccountJwt claims) =>
        _resolvers.Servers.Count == 1 && _resolvers.Model.Find(claims.Company)?.IssuedAt == claims.IssuedAt && Random.Chance(0.6);

    /// <summary>
    /// Whether the model can tell what comes of an earlier JWT in the settings. It would replace a later preload in memory or of the same second, and a server
    /// that has missed a deletion would keep it until the next comparison.
    /// </summary>
    private bool MayPreloadAgain(AccountJwt jwt) => !_resolvers.IsInMemory && _issuer.Signed.Count(other => other.IssuedAt == jwt.IssuedAt) == 1
        && (_resolvers.Servers.Count == 1 || _resolvers.Model.Find(jwt.Company) is not null);

    /// <summary>At times a client comes in the middle of a change.</summary>
    private void Arrive(Company company)
    {
        if (company != _issuer.Gate && Random.Chance(0.4))
        {
            var user = Random.Pick(_users.FindAll(one => one.Company == company));
            _arrivals.Add(ArriveAsync(user, Random.Pick(_resolvers.Running), Random.Seconds(1e-5, 2e-3)));
        }

        async Task ArriveAsync(SignedUser user, Server server, TimeSpan delay)
        {
            await World.WaitAsync(delay.TotalSeconds);
            await _visitors.ArriveAsync(user, server);
        }
    }

    private async Task PushAsync(AccountJwt jwt, string what, bool isForged = false)
    {
        if (Step($"{what} {jwt}"))
        {
            // A server that has missed nothing must not go by an outdated JWT even for a moment.
            var held = _resolvers.Model.Find(jwt.Company);
            Expect(jwt.Company, isForged || (jwt.IssuedAt < held?.IssuedAt && !_isTroubled) ? held : jwt);
            Compare(isForged ? "a forged JWT" : "a JWT", await _resolvers.PushAsync(jwt, isForged), isCertain: isForged);
        }
    }

    private async Task DeleteAsync(Company company)
    {
        var deletion = _deletions.Count > 0 && Random.Chance(0.25) ? Random.Pick(_deletions) : _issuer.Delete(company);
        _deletions.Add(deletion);
        if (Step($"deletes {deletion.Company}@{deletion.IssuedAt}"))
        {
            Expect(deletion.Company, jwt: null);
            Compare("a deletion", await _resolvers.DeleteAsync(deletion), isCertain: false);
        }
    }

    private Task PreloadAsync(AccountJwt jwt, string what)
    {
        if (!Step($"{what} {jwt}"))
        {
            return Task.CompletedTask;
        }

        Expect(jwt.Company, jwt);
        Await(!HasCaches ? 0 : _resolvers.DoCachesPreload ? 2 * Upkeep : CacheInterval + Upkeep);
        return ReloadAsync(() => _resolvers.Preload(jwt));
    }

    private Company[] DrawPins() => [_issuer.Gate, .. _issuer.Companies.Where(_ => Random.Chance(0.7))];

    private Task PinAsync()
    {
        var pinned = _resolvers.Pinned.Count > 0 ? [] : DrawPins();
        return Step($"pins [{string.Join<Company>(' ', pinned)}]") ? ReloadAsync(() => _resolvers.Pin(pinned)) : Task.CompletedTask;
    }

    private Task ReloadAsync(Action edit)
    {
        edit();
        _visitors.Allow(_resolvers.Model);
        return _resolvers.ReloadAsync();
    }

    /// <summary>Notes a JWT that a server may go by for a while, or the lack of one.</summary>
    private void Expect(Company company, AccountJwt? jwt)
    {
        _visitors.Allow(_resolvers.Model.With(company, jwt));

        // A cache that lacks an exporter asks for it in its upkeep.
        Await(HasCaches && (jwt is null || _resolvers.Model.Find(company) is null) ? 2 * Upkeep : 0);
    }

    /// <summary>A server that has missed something may confirm what is outdated, but must not refuse what is not.</summary>
    private void Compare(string what, (bool IsConfirmed, bool IsDue) outcome, bool isCertain)
    {
        Ledger.Count($"claims: {what} is {(outcome.IsConfirmed ? "confirmed" : "refused")}");
        if (outcome.IsConfirmed != outcome.IsDue && (outcome.IsDue || isCertain || !_isTroubled))
        {
            Ledger.Report($"claims: {what} that {(outcome.IsDue ? "holds is refused" : "does not hold is confirmed")}", "See the last step.");
        }
    }

    private async Task TroubleAsync()
    {
        var (server, draw) = (Random.Pick(_resolvers.Servers), Random.Next(4));
        if (!server.Machine.IsRunning)
        {
            Start(server);
        }
        else if (draw == 0 && !_resolvers.IsInMemory && World.Stage.Offers(StageFault.Network))
        {
            if (Step($"{(_cutOff.Contains(server) ? "joins" : "cuts off")} {server}"))
            {
                _isTroubled = true;
                SetCut(server, !_cutOff.Contains(server));
            }
        }
        else if (Step($"{(draw == 1 ? "stops" : "kills")} {server}"))
        {
            _isTroubled = true;
            _visitors.Lose(server);
            await (draw == 1 ? server.Machine.StopAsync()
                : draw == 2 && World.Stage.Offers(StageFault.PowerCut) ? server.Machine.CutPowerAsync()
                : server.Machine.KillAsync());
        }

        // A server without a directory never gets the pushes that it has missed.
        if (_resolvers.IsInMemory)
        {
            await RejoinAsync();
        }
    }

    private void Start(Server server)
    {
        Tell($"starts {server}");
        _resolvers.Start(server);
    }

    private void SetCut(Server server, bool isCut)
    {
        _cutOff.Remove(server);
        _cutOff.AddRange(isCut ? [server] : []);
        foreach (var other in _resolvers.Servers.Except([server, .. _cutOff]))
        {
            World.Stage.SetCut(server.Machine, other.Machine, isCut);
            World.Stage.ResetConnections(server.Machine, other.Machine);
        }
    }

    private Task RejoinAsync()
    {
        _cutOff.ToList().ForEach(server => SetCut(server, isCut: false));
        _resolvers.Servers.Except(_resolvers.Running).ToList().ForEach(Start);
        return _resolvers.JoinAsync();
    }

    /// <summary>Ends all faults, and waits as long as the manual says. To try until the rights are right would pass a state that does not last.</summary>
    private async Task CalmDownAsync()
    {
        if (_isTroubled)
        {
            await RejoinAsync();
            Await(_resolvers.IsInMemory || _resolvers.Servers.Count == 1 ? 0 : HasCaches ? 3 * Upkeep : Upkeep);
        }

        await Task.WhenAll(_arrivals);
        await World.WaitAsync(Math.Max(_settling, AtOnce));
        _arrivals.Clear();
        (_isTroubled, _settling) = (false, 0);
    }

    private async Task CheckAsync()
    {
        if (Random.Chance(0.3))
        {
            AddUser(Random.Pick(_issuer.Companies));
        }

        while (IsNearAnEnd(_resolvers.Model, ahead: 5))
        {
            await World.WaitAsync(1);
        }

        var (model, findings) = (_resolvers.Model, new List<(string Symptom, string Details)>());
        Tell($"checks {string.Join(' ', model.Held)}");
        await _visitors.CheckOldAsync(model, Report);
        if (await _porter.ServeAsync(Random.Pick(_resolvers.Servers)) != model.Find(_issuer.Gate) is not null)
        {
            Report("the callout service is connected without its account, or refused with it", "");
        }

        // A cache should often lack an account that has clients elsewhere.
        var logins = from users in _users.TakeLast(16).GroupBy(static user => user.Company)
                     from server in _resolvers.Servers
                     where !_resolvers.Caches.Contains(server) || Random.Chance(0.5)
                     from user in users
                     where Random.Chance(0.9 / _resolvers.Servers.Count)
                     select (user, server);
        await _visitors.CheckNewAsync(model, [.. logins], Report);
        if (!_resolvers.IsInMemory && Random.Chance(0.3))
        {
            await PullAsync(model, Report);
        }

        // A right that has ended during the check makes it say nothing.
        var isValid = !IsNearAnEnd(model, ahead: _resolvers.Model.Now - model.Now);
        Ledger.Count($"claims: checks that {(isValid ? "count" : "meet an expiry")}");
        _archives.Expect(_visitors.Probes, isValid ? model : null);
        _visitors.Probes.Clear();
        findings.Where(_ => isValid).ToList().ForEach(finding => Ledger.Report($"claims: {finding.Symptom}", finding.Details));

        void Report(string symptom, string details) => findings.Add((symptom, details));
    }

    /// <summary>Whether a right ends soon, or has just ended. A login ends within its second, and an import in the next upkeep.</summary>
    private bool IsNearAnEnd(RightsModel model, long ahead) => model.Ends.Any(end => end > model.Now - Upkeep && end <= model.Now + ahead + 1)
        || _users.Exists(user => user.Expires >= model.Now - 1 && user.Expires <= model.Now + ahead + 1);

    /// <summary>Reads the accounts of all servers that keep all, in the three ways that tools have.</summary>
    private async Task PullAsync(RightsModel model, Action<string, string> report)
    {
        var (count, company) = (_resolvers.Servers.Count - _resolvers.Caches.Count, Random.Pick(_issuer.Companies));
        var held = model.Held.Append(_issuer.SystemJwt).ToList();
        var lookups = await _resolvers.AskAsync($"$SYS.REQ.ACCOUNT.{company.Key.Public}.CLAIMS.LOOKUP", "", answers => answers.Count == count);
        Require("LOOKUP", [model.Find(company)?.Text ?? ""], lookups);
        var packs = await _resolvers.AskAsync("$SYS.REQ.CLAIMS.PACK", "", answers => answers.Count(static line => line.Length == 0) == count);
        Require("PACK", [.. held.Select(static jwt => $"{jwt.Company.Key.Public}|{jwt.Text}"), ""], packs);
        var lists = (await _resolvers.AskAsync("$SYS.REQ.CLAIMS.LIST", "", answers => answers.Count == _resolvers.Servers.Count))
            .Select(static text => JsonNode.Parse(text)!).Where(list => !_resolvers.Caches.Exists(cache => cache.Name == (string?)list["server"]!["name"]));
        Require("LIST", [.. held.Select(static jwt => jwt.Company.Key.Public)], lists.SelectMany(static list => list["data"]!.AsArray().GetValues<string>()));

        void Require(string request, string[] ofEach, IEnumerable<string> answers)
        {
            var expected = Enumerable.Repeat(ofEach, count).SelectMany(static lines => lines);
            if (!expected.Order(StringComparer.Ordinal).SequenceEqual(answers.Order(StringComparer.Ordinal)))
            {
                report("a server has other JWTs than those that hold", $"The answers to {request} differ.");
            }
        }
    }
}
