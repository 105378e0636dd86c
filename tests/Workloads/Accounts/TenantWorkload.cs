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
                0 => Task.WhenAll(Enumerable.Range(0, 3).Select(number => CreateAsync(StreamOf($"{name}-{number}", 1 << 16)))),
                1 => Task.WhenAll(Enumerable.Range(0, 3).Select(number => CreateConsumerAsync($"{name}-{number}", Tenant.MostPending))),
                2 => ForbidAsync("max_bytes_required", CreateAsync(StreamOf(name, bytes: null))),
                3 => ForbidAsync("disk_max_stream_bytes", CreateAsync(StreamOf(name, Tenant.MostStreamBytes + 1).Merge(new() { ["num_replicas"] = 1 }))),
                4 => ForbidAsync("mem_max_stream_bytes", CreateAsync(StreamOf(name, Tenant.MostMemoryStreamBytes + 1, "memory"))),
                5 => ForbidAsync("max_file", CreateAsync(StreamOf(name, Tenant.MostStreamBytes))),
                6 => ForbidAsync("max_mem", CreateAsync(StreamOf(name, Tenant.MostMemoryStreamBytes, "memory"))),
                _ => ForbidAsync("max_ack_pending", CreateConsumerAsync(name, Tenant.MostPending + 1)),
            });
        }
    }

    private Task<ApiAnswer> CreateAsync(JsonObject config) => _owner.CallAsync($"STREAM.CREATE.{config["name"]}", config);

    private Task<ApiAnswer> CreateConsumerAsync(string name, int pending) => _owner.CallAsync($"CONSUMER.CREATE.{Stream}.{name}", new JsonObject
    {
        ["stream_name"] = Stream,
        ["config"] = new JsonObject { ["durable_name"] = name, ["ack_policy"] = "explicit", ["max_ack_pending"] = pending },
    });

    private async Task ForbidAsync(string limit, Task<ApiAnswer> request)
    {
        var answer = await request;
        Ledger.Count($"tenants: against {limit}, error {answer.Error}");
        if (answer.IsSuccess)
        {
            Ledger.Report($"tenant: gets what {limit} forbids", $"{answer}");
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
}
