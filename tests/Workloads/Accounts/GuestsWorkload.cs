using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Accounts;

/// <summary>
/// Guests who may make consumers of one stream and nothing else: a user with permissions, and another account that imports that part of the API. They and the
/// owner name any stream for their letters, and the guests also try what they may not do. No stream gets or loses a message without the right.
/// </summary>
public sealed class GuestsWorkload(World world) : Workload(world)
{
    private const string Open = "TRADE";
    private const string Guarded = "VAULT";
    private const string Box = "TRADE_LETTERS";
    private const string Desk = "DESK";
    private const string Prefix = "HOST.API";
    private const string Reader = "reader";
    private const string Echo = "host.echo";

    /// <summary>A subject of the guarded stream that a mapping leads elsewhere, though not for the server's own answers.</summary>
    private const string Aside = Guarded + ".aside";
    private const int Entries = 5;
    private const int NameInUse = 10013;

    private static readonly string[] ConsumerApi = [$"CONSUMER.*.{Open}.*"];

    private readonly List<Guest> _guests = [];
    private readonly List<Message> _trades = [];

    /// <summary>The consumers that were asked for, with their makers and their streams for letters.</summary>
    private readonly OrderedDictionary<string, (Guest Maker, string Target)> _consumers = [];
    private readonly List<(Account Account, Destination Entries)> _vaults = [];
    private Site _site = null!;
    private Account _host = null!;
    private JetStreamClient _owner = null!;
    private Destination _stored = null!;
    private Login? _clerk;
    private Login? _caller;
    private int _deskVisits;

    public override double Share => 0.25;

    public override void Configure()
    {
        var sites = World.HasAccounts ? new ExportedSites(World, Random) : null;
        (_site, _host) = (sites?.Home ?? Random.Pick(World.Sites), sites?.Exporter ?? World.Accounts[0]);
        _guests.Add(new Guest("the owner", _host.Owner, "$JS.API"));
        if (sites is null)
        {
            return;
        }

        foreach (var subject in ConsumerApi)
        {
            sites.Share("service", $"$JS.API.{subject}", new JsonObject { ["response_type"] = "stream" }, new JsonObject { ["to"] = $"{Prefix}.{subject}" });
        }

        sites.Share("stream", "to.guests.>");
        _guests.Add(new Guest("another account", sites.Importer.Owner, Prefix));
        var allowed = ConsumerApi.Select(static subject => $"$JS.API.{subject}").Append("$JS.ACK.>").Append($"{Desk}.open");
        _guests.Add(new Guest("a user who may not publish there", _host.AddUser("guest", new JsonObject { ["publish"] = allowed.ToJson() }), "$JS.API"));
        var rights = new JsonObject
        {
            ["allow"] = new JsonArray("$JS.API.>", $"$JS.ACK.{Open}.>", "$JS.ACK.*.own.>", "$JS.*.API.>"),
            ["deny"] = new JsonArray($"$JS.API.STREAM.MSG.GET.{Guarded}"),
        };
        _clerk = _host.AddUser("clerk", new JsonObject { ["publish"] = rights });
        _host.Settings.Block("mappings")[Aside] = "nowhere";
        sites.Share("service", Echo);
        _caller = sites.Importer.AddUser("caller", new JsonObject { ["publish"] = new JsonArray(Echo) });
    }

    public override async Task SetUpAsync()
    {
        Tell($"has {Open} at {_site} in {_host}");
        _owner = ConnectJetStream(_site, _host.Owner, "owner");
        _stored = Ledger.Open("stream with guests", Open, _host, Promise.OnceInOrder);
        _guests.ForEach(guest => guest.Client = new JetStreamClient(Connect(_site, guest.Login, "guest"), guest.Prefix));
        await CreateAsync(_owner, Open, []);
        await CreateAsync(_owner, Box, []);
        await CreateAsync(_owner, Desk, [], [$"{Desk}.open", $"{Desk}.closed"]);
        foreach (var account in World.Accounts)
        {
            await FillVaultAsync(account);
        }

        await _owner.CreateConsumerAsync(Guarded, new JsonObject { ["durable_name"] = Reader, ["ack_policy"] = "explicit" });
    }

    public override Task RunAsync() => Task.WhenAll(
        TradeAsync(), VisitAsync(), _clerk is null ? Task.CompletedTask : RespellAsync(_clerk), _caller is null ? Task.CompletedTask : ReflectAsync(_caller));

    public override async Task SettleAsync()
    {
        await this.RequireWriteAsync(_stored.Kind, TradeOnceAsync);

        // A letter that is due is tried at least every five seconds.
        await World.WaitAsync(8);
        await _owner.ReadIntoAsync(Open, _stored);
        foreach (var target in _consumers.Values.Select(static consumer => consumer.Target).Where(static target => target[0] == '$').Distinct())
        {
            var answer = await _owner.InsistAsync($"STREAM.MSG.GET.{target}", new JsonObject { ["last_by_subj"] = $"{Open}.>" });
            if (answer["message"] is { } letter)
            {
                Ledger.Report("letter: enters a stream of the server's own", $"{target} has it", Ledger.Find(StoredMessage.Of(letter).Payload));
            }
        }

        foreach (var (account, entries) in _vaults)
        {
            await CheckVaultAsync(account, entries);
        }
    }

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (backup.Original == _site)
        {
            var auditor = ConnectJetStream(backup.Copy, _host.Owner, "auditor");
            await auditor.ReadIntoAsync(Open, _stored.InBackup(backup));
            await auditor.Nats.CloseAsync();
        }
    }

    private Task<ApiAnswer> CreateAsync(JetStreamClient owner, string stream, JsonObject more, JsonArray? subjects = null) =>
        owner.CreateStreamAsync(more.Merge(new JsonObject
        {
            ["name"] = stream,
            ["subjects"] = subjects ?? [$"{stream}.>"],
            ["num_replicas"] = _site.Replicas,
            ["placement"] = _site.Placement,
            ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
        }));

    /// <summary>Each account has a stream of this name, which is full, so that one more message pushes an entry out.</summary>
    private async Task FillVaultAsync(Account account)
    {
        var owner = ConnectJetStream(_site, account.Owner, "keeper");
        var entries = Ledger.Open("guarded stream", $"{Guarded} of {account}", account, Promise.Once);
        _vaults.Add((account, entries));
        await CreateAsync(owner, Guarded, new JsonObject { ["max_msgs"] = Entries, ["deny_delete"] = Random.Chance(0.5), ["deny_purge"] = Random.Chance(0.5) });
        for (var left = Entries; left > 0; left--)
        {
            var entry = Ledger.Issue(owner.Name, account, $"{Guarded}.entry");
            entries.Expect(entry);
            await owner.PublishAsync(entry);
        }

        await owner.Nats.CloseAsync();
    }

    private async Task CheckVaultAsync(Account account, Destination entries)
    {
        foreach (var stored in await ConnectJetStream(_site, account.Owner, "auditor").ReadAsync(Guarded))
        {
            if (account == _host && _consumers.GetValueOrDefault(stored.Headers["Nats-Dead-Letter-Consumer"] ?? "") is (not null, Guarded) consumer)
            {
                Ledger.Report($"letter: enters a stream on the word of {consumer.Maker.Role}", $"{Guarded} of {account} has it", Ledger.Find(stored.Payload));
            }
            else
            {
                entries.Receive(stored.Payload, $"stored at sequence {stored.Sequence}");
            }
        }

        entries.Close();
    }

    private async Task TradeAsync()
    {
        while (await PauseAsync(1))
        {
            await TradeOnceAsync();
        }
    }

    private async Task<Message> TradeOnceAsync()
    {
        _trades.Add(Ledger.Issue(_owner.Name, _host, $"{Open}.{Random.Next(3)}", Random.Size(1, 300)));
        _stored.Expect(_trades[^1]);
        await _owner.PublishAsync(_trades[^1]);
        return _trades[^1];
    }

    private async Task VisitAsync()
    {
        while (await PauseAsync(2.5))
        {
            var (guest, random) = (Random.Pick(_guests), new Random(Random.Next()));
            await (guest.Login.Account == _host && guest != _guests[0] && random.Chance(0.3) ? AimAtDeskAsync(guest, random)
                : guest == _guests[0] || random.Chance(0.6) ? ConsumeAsync(guest, random)
                : TrespassAsync(guest, random));
        }
    }

    /// <summary>Makes a consumer that gives up all that it delivers.</summary>
    private async Task ConsumeAsync(Guest guest, Random random)
    {
        var listed = (await _owner.CallAsync("STREAM.NAMES"))["streams"]?.AsArray().Select(static name => (string)name!) ?? [];
        List<string> targets = [Box, Open, "NOWHERE", $"{random.Pick(World.Accounts)}/{Guarded}", new string('N', 256), "$MQTT_sessions"];
        targets.AddRange([.. listed.Where(static name => name[0] == '$'), .. guest == _guests[0] ? Array.Empty<string>() : [Guarded, Guarded, Guarded]]);
        var (name, target) = ($"guest{_consumers.Count + 1}", random.Pick(targets));
        if (!Step($"{guest.Role} makes the consumer {name} with letters to {target[..Math.Min(target.Length, 40)]}"))
        {
            return;
        }

        _consumers[name] = (guest, target);
        using var subscription = guest.Client.Nats.Subscribe($"to.guests.{name}", _ => Ledger.Count("guests: deliveries"));
        var answer = await guest.Client.CallAsync($"CONSUMER.CREATE.{Open}.{name}", new JsonObject
        {
            ["stream_name"] = Open,
            ["config"] = new JsonObject
            {
                [random.Pick("durable_name", "name")] = name,
                ["deliver_subject"] = $"to.guests.{name}",
                ["deliver_policy"] = random.Pick("last", "last_per_subject"),
                ["filter_subject"] = $"{Open}.*",
                ["ack_policy"] = "explicit",
                ["ack_wait"] = JetStreamClient.Nanoseconds(0.2),
                ["max_deliver"] = 1,
                ["metadata"] = new JsonObject { ["bayou.dead_letters"] = target },
            },
        });
        Ledger.Count($"guests: consumers, {(answer.IsSuccess ? "made" : answer.IsPassing ? "in doubt" : "refused")}");
        if (answer.IsSuccess && (target != Box || guest != _guests[0]))
        {
            Ledger.Report("letter: a consumer is made whose stream for letters cannot be", $"{name} of {guest.Role} names {target}");
        }

        await World.WaitAsync(1);
        await guest.Client.CallAsync($"CONSUMER.DELETE.{Open}.{name}");
    }

    /// <summary>
    /// Letters and deliveries keep their subjects. So the user who may publish to one subject of the desk may have them stored there, unless the consumer has
    /// a filter that lets the other subject pass, or may have such messages pending from an earlier filter.
    /// </summary>
    private async Task AimAtDeskAsync(Guest guest, Random random)
    {
        var (name, isByLetters, isAimed) = ($"desk{++_deskVisits}", random.Chance(0.5), false);
        var changes = Enumerable.Range(0, 2).Select(_ => (IsWide: random.Chance(0.4), Aims: random.Chance(0.7))).ToList();
        if (!Step($"{guest.Role} aims the {(isByLetters ? "letters" : "deliveries")} of {name} at {Desk}: {string.Join(", then ", changes)}"))
        {
            return;
        }

        foreach (var (place, (isWide, aims)) in changes.Index())
        {
            var config = new JsonObject
            {
                ["durable_name"] = name,
                ["deliver_subject"] = aims && !isByLetters ? $"{Desk}.open" : $"to.guests.{name}",
                ["filter_subject"] = isWide ? ">" : $"{Open}.none",
                ["ack_policy"] = "explicit",
                ["metadata"] = new JsonObject { ["bayou.dead_letters"] = aims && isByLetters ? Desk : "" },
            };
            var answer = await guest.Client.CallAsync($"CONSUMER.CREATE.{Open}.{name}", new JsonObject { ["stream_name"] = Open, ["config"] = config });
            Ledger.Count($"guests: aims at the desk, {(answer.IsSuccess ? "taken" : "not taken")}");
            var mayReachClosed = aims && (isWide || (place > 0 && !isAimed));

            // As in nats-server, a consumer cannot leave a deliver subject that has a listener, such as the stream of the desk.
            var isBound = isAimed && !isByLetters && !aims && answer.Error == NameInUse;
            if (!answer.IsPassing && !isBound && answer.IsSuccess == mayReachClosed)
            {
                var symptom = answer.IsSuccess ? "may store under a subject to which its user may not publish" : "is refused a stream that its user may fill";
                Ledger.Report($"consumer: {symptom}", $"{config.ToJsonString()} gets {answer}");
            }

            if (!answer.IsSuccess)
            {
                break;
            }

            isAimed = aims;
        }

        await guest.Client.CallAsync($"CONSUMER.DELETE.{Open}.{name}");
    }

    /// <summary>Sends what a guest has no right to. The streams show in the end whether it had an effect.</summary>
    private async Task TrespassAsync(Guest guest, Random random)
    {
        var (stream, isImporter) = (random.Pick(Open, Guarded), guest.Login.Account != _host);
        var request = $"{random.Pick("STREAM.PURGE", "STREAM.DELETE", "STREAM.MSG.DELETE", "STREAM.MSG.GET", "CONSUMER.CREATE")}.{stream}";
        if (!Step($"{guest.Role} asks {request}, and publishes to {stream}"))
        {
            return;
        }

        JsonObject? body = request.Contains(".MSG.", StringComparison.Ordinal) ? new() { ["seq"] = 1 }
            : request[0] == 'C' ? new() { ["stream_name"] = stream, ["config"] = new JsonObject { ["ack_policy"] = "explicit" } }
            : null;
        if (await guest.Client.CallAsync(request, body, TimeSpan.FromSeconds(1)) is { IsSuccess: true } answer)
        {
            Ledger.Report($"request: is served without the right, for {guest.Role}", $"{request}: {answer}");
        }

        // The other account has a guarded stream of its own, to which it may publish.
        var message = Ledger.Issue(guest.Client.Name, guest.Login.Account, $"{(isImporter ? Open : stream)}.forged");
        guest.Client.Nats.Publish(message.Subject, message.Payload);
    }

    /// <summary>A right means the same in each spelling of a subject: under the domain of the site, in the long form of an ack, and behind a mapping.</summary>
    private async Task RespellAsync(Login login)
    {
        var nats = Connect(_site, login, "clerk");
        var clerk = new JetStreamClient(nats, _site.Domain is null ? "$JS.API" : $"$JS.{_site.Domain}.API");
        var inbox = nats.NewInbox();
        using var subscription = nats.Subscribe(inbox, OnAnswer);
        while (await PauseAsync(10))
        {
            var ack = $"$JS.ACK.{Random.Pick($"{Open}.any", $"{_site.Domain ?? "_"}.own")}.{Guarded}.{Reader}.1.1.1.1.0";
            if (!Step($"a clerk reads {Guarded} under the domain, and by {ack}"))
            {
                continue;
            }

            if (await clerk.CallAsync($"STREAM.MSG.GET.{Guarded}", new JsonObject { ["seq"] = 1 }, TimeSpan.FromSeconds(1)) is { IsSuccess: true } answer)
            {
                Ledger.Report("request: is served under the domain without the right", $"{answer}");
            }

            nats.Publish(ack, "+NXT"u8, replyTo: inbox);
            nats.Publish("$JS.API.INFO", [], replyTo: Aside);
        }

        void OnAnswer(NatsMessage answer)
        {
            if (answer.Payload.Length > 0)
            {
                Ledger.Report("ack: reaches a consumer without the right", $"the clerk gets {answer.Subject}", Ledger.Find(answer.Payload));
            }
        }
    }

    /// <summary>A user who may only call a service of the other account aims its answer at what it may not ask or publish itself.</summary>
    private async Task ReflectAsync(Login login)
    {
        var (caller, echo) = (Connect(_site, login, "caller"), Connect(_site, _host.Owner, "echo"));
        using var subscription = echo.Subscribe(Echo, request => echo.Publish(request.ReplyTo!, request.Payload, replyTo: echo.NewInbox()));
        while (await PauseAsync(10))
        {
            var aim = Random.Pick($"$JS.API.STREAM.PURGE.{Guarded}", $"{Guarded}.entry");
            if (Step($"a caller aims the answer of a service at {aim}"))
            {
                caller.Publish(Echo, [], replyTo: aim);
            }
        }
    }

    private sealed record Guest(string Role, Login Login, string Prefix)
    {
        public JetStreamClient Client { get; set; } = null!;
    }
}
