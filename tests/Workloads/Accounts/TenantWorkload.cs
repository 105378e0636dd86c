using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Accounts;

/// <summary>A tenant at its limits. All that is acknowledged is kept, and the rest is refused or slowed. At last its account is purged.</summary>
public sealed class TenantWorkload(World world) : Workload(world)
{
    private const string Stream = "TENANT";
    private const int Small = 20;
    private const int Large = 3500;

    private Tenant _tenant = null!;
    private JetStreamClient _owner = null!;
    private Destination _stored = null!;
    private TimeSpan? _purgedAt;
    private int _names;

    public override bool Fits => World.HasAccounts;

    public override double Share => 0.3;

    private Site Site => _tenant.Site;

    private Account Account => _tenant.Account;

    public override void Configure()
    {
        _tenant = new Tenant(Random.Pick(World.Sites), Random);
        foreach (var site in Site.Role == SiteRole.Leaf ? [Site] : World.Regions)
        {
            Array.ForEach([Account, _tenant.Neighbour], account => site.Settings.Block("accounts").Block(account.Name).Merge(account.Settings));
        }

        Tell($"has at {Site} {Account.Settings.ToJsonString()}");
    }

    public override async Task SetUpAsync()
    {
        (_owner, _stored) = (ConnectJetStream(Site, Account.Owner, "owner"), Ledger.Open("stream of a tenant", Stream, Account, Promise.OnceInOrder));
        var config = StreamOf(Stream, Tenant.MostStreamBytes / 4);
        (config["subjects"], config["duplicate_window"]) = (new JsonArray("tenant.>"), JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)));
        await _owner.CreateStreamAsync(config);
        await CheckLimitsAsync();
    }

    public override Task RunAsync() => Task.WhenAll(PublishAsync(Account.Owner), PublishAsync(_tenant.Slow), TrespassAsync(), ExpandAsync());

    public override async Task SettleAsync()
    {
        // Timing says something only when the faults have had time to pass.
        await World.WaitAsync(15);
        await CheckRatesAsync(Account.Owner, _tenant.Rate, "an account");
        await CheckRatesAsync(_tenant.Slow, _tenant.RateOfUser, "a user");
        await new TenantProbes(this, _tenant, Random.Pick(Site.Processes)).RunAsync();
        await CheckCountAsync("STREAM.NAMES", Tenant.MostStreams, "streams");
        await CheckCountAsync($"CONSUMER.NAMES.{Stream}", Tenant.MostConsumers, "consumers");
        await _owner.ReadIntoAsync(Stream, _stored);
        if (Random.Chance(0.8) && Step($"purges {Account}"))
        {
            _purgedAt = World.Now;
            await ConnectJetStream(Site, World.System.Owner, "administrator").RequireAsync($"ACCOUNT.PURGE.{Account}");
            if (!await World.EventuallyAsync(async () => (int?)(await _owner.CallAsync("STREAM.NAMES"))["total"] == 0))
            {
                Ledger.Report("tenant: has streams after a purge of its account", $"{Site}");
            }
        }
    }

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (backup.Original == Site && !(_purgedAt <= backup.EndedAt))
        {
            var auditor = ConnectJetStream(backup.Copy, Account.Owner, "auditor");
            await auditor.ReadIntoAsync(Stream, _stored.InBackup(backup));
            await auditor.Nats.CloseAsync();
        }
    }

    private JsonObject StreamOf(string name, int? bytes, string storage = "file") =>
        new() { ["name"] = name, ["max_bytes"] = bytes ?? -1, ["storage"] = storage, ["num_replicas"] = Site.Replicas, ["placement"] = Site.Placement };

    private Task<ApiAnswer> PublishAsync(JetStreamClient publisher, string subject, int size)
    {
        var message = Ledger.Issue(publisher.Name, Account, subject, size);
        _stored.Expect(message);
        return publisher.PublishAsync(message);
    }

    /// <summary>Publishes in bursts, some of which are above the rates.</summary>
    private async Task PublishAsync(Login login)
    {
        var publisher = ConnectJetStream(Site, login, "publisher");
        while (await PauseAsync(3))
        {
            var (count, size) = (Random.Size(1, 25), Random.Size(1, Large));
            await Task.WhenAll(Enumerable.Range(0, count).Select(_ => PublishAsync(publisher, Random.Pick("tenant.own", "former.own"), size)));
        }

        await publisher.Nats.CloseAsync();
    }

    /// <summary>Publishes what must not be stored, between messages that must.</summary>
    private async Task TrespassAsync()
    {
        var member = ConnectJetStream(Site, _tenant.Member, "member");
        while (await PauseAsync(2))
        {
            var (subject, size) = Random.Chance(0.5) ? ("tenant.denied", Small) : ("tenant.own", Tenant.MostPayload + Random.Size(1, 1000));
            await PublishAsync(member, "tenant.own", Small);
            var message = Ledger.Issue(member.Name, Account, subject, size);
            _stored.Allow(message);
            message.Refuse("it is against the permissions or the limits");
            member.Nats.Publish(subject, message.Payload);
        }

        await member.Nats.CloseAsync();
    }

    /// <summary>Asks for more streams and consumers than there is room for, several at a time, and for some that a limit forbids.</summary>
    private async Task ExpandAsync()
    {
        while (await PauseAsync(2))
        {
            var (name, kind) = ($"MORE{++_names}", Random.Next(8));
            await (kind switch
            {
                0 => Task.WhenAll(Enumerable.Range(0, 3).Select(number => AskAsync(Creation(StreamOf($"{name}-{number}", 1 << 16))))),
                1 => Task.WhenAll(Enumerable.Range(0, 3).Select(number => AskAsync(ConsumerCreation($"{name}-{number}", Tenant.MostPending)))),
                _ => ForbidAsync(Random.Pick(Excesses(name))),
            });
        }
    }

    private static Request Creation(JsonObject config) => new($"STREAM.CREATE.{config["name"]}", config);

    private static Request ConsumerCreation(string name, int pending) => new($"CONSUMER.CREATE.{Stream}.{name}", new JsonObject
    {
        ["stream_name"] = Stream,
        ["config"] = new JsonObject { ["durable_name"] = name, ["ack_policy"] = "explicit", ["max_ack_pending"] = pending },
    });

    private Task<ApiAnswer> AskAsync(Request request) => _owner.CallAsync(request.Subject, request.Body);

    /// <summary>Requests that a limit forbids at any time. The tenant's own stream has reserved a part of <c>max_file</c>.</summary>
    private Excess[] Excesses(string name) =>
    [
        new("max_bytes_required", 10113, Creation(StreamOf(name, bytes: null))),
        new("disk_max_stream_bytes", 10122, Creation(StreamOf(name, Tenant.MostStreamBytes + 1))),
        new("mem_max_stream_bytes", 10122, Creation(StreamOf(name, Tenant.MostMemoryStreamBytes + 1, "memory"))),
        new("max_file", 10047, Creation(StreamOf(name, Tenant.MostStreamBytes))),
        new("max_ack_pending", 10121, ConsumerCreation(name, Tenant.MostPending + 1)),
    ];

    /// <summary>Requires the error of each limit, while no fault and no full count of streams can give another.</summary>
    private async Task CheckLimitsAsync()
    {
        const string Filler = "FILLER";
        await _owner.CreateStreamAsync(StreamOf(Filler, Tenant.MostMemoryStreamBytes, "memory"));
        foreach (var excess in Excesses("EXCESS").Append(new("max_mem", 10028, Creation(StreamOf("EXCESS", Tenant.MostMemoryStreamBytes, "memory")))))
        {
            // While the servers come up, one of them may not know the new stream yet.
            var answer = await _owner.InsistAsync(excess.Request.Subject, excess.Request.Body, static answer => answer.Error == ApiAnswer.StreamNotFound);
            Ledger.Count($"tenants: against {excess.Limit} before the faults, error {answer.Error}");
            if (answer.Error != excess.Error)
            {
                Ledger.Report($"tenant: is not refused with the error of {excess.Limit}", $"{answer}");
            }
        }

        await _owner.InsistAsync($"STREAM.DELETE.{Filler}");
    }

    /// <summary>Under faults any error will do.</summary>
    private async Task ForbidAsync(Excess excess)
    {
        if (await AskAsync(excess.Request) is { IsSuccess: true } answer)
        {
            Ledger.Report($"tenant: gets what {excess.Limit} forbids", $"{answer}");
        }
    }

    private async Task CheckCountAsync(string request, int most, string things)
    {
        if (await _owner.RequireAsync(request) is var names && (int)names["total"]! > most)
        {
            Ledger.Report($"tenant: has more {things} than its limit", $"{names}");
        }
    }

    /// <summary>A second's worth passes at once, so a burst of two and a half, and a message behind it, take a second and a half.</summary>
    private async Task CheckRatesAsync(Login login, (int Messages, int Bytes) rate, string whose)
    {
        var publisher = ConnectJetStream(Site, login, "burst");
        if (!await World.EventuallyAsync(async () => (await PublishAsync(publisher, "former.own", Small)).IsSuccess))
        {
            throw new StuckException("tenant: cannot publish on a mapped subject", $"{login.User} at {Site}");
        }

        foreach (var (size, perSecond) in new[] { (Small, rate.Messages), (Large, rate.Bytes / Large) })
        {
            var (begun, connections) = (World.Now, publisher.Nats.Connections);
            await Task.WhenAll(Enumerable.Range(0, (perSecond * 5 / 2) + 1).Select(_ => PublishAsync(publisher, "tenant.own", size)));
            await PublishAsync(publisher, "tenant.own", size);
            if (World.Now - begun < TimeSpan.FromSeconds(1) && publisher.Nats.Connections == connections)
            {
                Ledger.Report($"tenant: {whose} publishes faster than its limit", $"messages of {size} bytes take {World.Now - begun}");
            }

            await World.WaitAsync(1.5);
        }

        await publisher.Nats.CloseAsync();
    }

    private sealed record Request(string Subject, JsonObject Body);

    /// <summary>A request beyond a limit, with the <c>err_code</c> of its refusal.</summary>
    private sealed record Excess(string Limit, int Error, Request Request);
}
