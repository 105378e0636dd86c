using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Accounts;

/// <summary>
/// Two accounts that use the same subjects and share some as streams and services, with users who may publish and hear only a part. Nothing reaches a user or a
/// stream without the right, and after the faults all arrives that has it. The operator takes an import away and puts it back.
/// </summary>
public sealed class SharingWorkload(World world) : Workload(world)
{
    private const string Stream = "SHARED";

    private static readonly string[] Topics = ["news", "prices", "own", "ask"];
    private static readonly string[] Patterns =
        ["share.>", "share.*.1", "share.news.*", "share.prices.>", "share.own.*", "share.ask.*", "taken.>", "taken.*.*.2"];

    private readonly List<Member> _members = [];
    private readonly List<Listener> _listeners = [];
    private readonly List<Import> _imports = [];
    private ExportedSites _sites = null!;
    private Destination _stored = null!;
    private Ways _ways = null!;

    /// <summary>Whether all processes are known to have the imports as they are now.</summary>
    private bool _isSettled;

    public override bool Fits => World.HasAccounts;

    public override double Share => 0.3;

    public override void Configure()
    {
        _sites = new ExportedSites(World, Random);
        _imports.AddRange(Topics[..2].Select(topic => new Import("stream", topic, Random.Next(3))));
        _imports.Add(new Import("service", "ask", Form: 0));
        foreach (var import in _imports)
        {
            var export = Random.Chance(0.5) ? new JsonObject { ["accounts"] = new JsonArray(_sites.Importer.Name) } : [];
            export.Merge(import.Kind == "service" ? new JsonObject { ["response_type"] = Random.Pick("singleton", "stream", "chunked") } : []);
            _sites.Share(import.Kind, import.Subject, export, import.Keys);
        }

        foreach (var (number, account) in World.Accounts.Concat(World.Accounts).Concat(World.Accounts).Index())
        {
            var (publish, subscribe) = number < 2 ? (new Rights([], []), new Rights([], [])) : (Rights.Draw(Random, Patterns), Rights.Draw(Random, Patterns));
            var login = account.AddUser($"sharer{number}", new JsonObject { ["publish"] = publish.ToJson(), ["subscribe"] = subscribe.ToJson() });
            _members.Add(new Member(login, publish, subscribe));
        }
    }

    public override async Task SetUpAsync()
    {
        Tell($"shares {string.Join(", ", _imports.Select(static import => $"{import.Subject} {import.Keys.ToJsonString()}"))} {_sites}");
        foreach (var member in _members)
        {
            member.Client = Connect(Random.Pick(_sites.All), member.Login, "member");
            Tell($"{member.Client.Name} of {member.Login.Account} may publish {member.Publish} and subscribe {member.Subscribe}");
            foreach (var pattern in Patterns.Where(pattern => Random.Chance(0.3) || (member.Subscribe.Allow.Count == 0 && pattern is "share.>" or "taken.>")))
            {
                Listen(member, pattern, Random.Chance(0.3) ? $"group{_listeners.Count}" : null);
            }
        }

        _stored = Ledger.Open("stream of imports", Stream, _sites.Importer, Promise.Once);
        await ConnectJetStream(_sites.Home, _sites.Importer.Owner, "owner").CreateStreamAsync(new JsonObject
        {
            ["name"] = Stream,
            ["subjects"] = new JsonArray("taken.>"),
            ["num_replicas"] = _sites.Home.Replicas,
            ["placement"] = _sites.Home.Placement,
        });
    }

    public override Task RunAsync()
    {
        _ways = new Ways(this, _sites.All);
        return Task.WhenAll(TalkAsync(), OperateAsync());
    }

    public override async Task SettleAsync()
    {
        await ReloadAsync();
        _isSettled = true;
        foreach (var (member, topic) in _members.SelectMany(static member => Topics.Select(topic => (member, topic))))
        {
            await ProbeAsync(member, $"share.{topic}.{Random.Next(3)}");
        }

        var auditor = ConnectJetStream(_sites.Home, _sites.Importer.Owner, "auditor");
        foreach (var import in _imports.Where(static import => import is { IsOn: true, IsStored: true }))
        {
            await ProbeStreamAsync(auditor, import);
        }

        await auditor.ReadIntoAsync(Stream, _stored);
        await RevokeAsync(_imports.Single(static import => import.Kind == "service"));
    }

    private async Task ReloadAsync()
    {
        foreach (var site in _sites.All)
        {
            await new SiteOperator(this, site).ReloadEachAsync();
        }

        await World.WaitAsync(3);
    }

    /// <summary>Takes the import of a service away while a request is open, and answers that request then.</summary>
    private async Task RevokeAsync(Import import)
    {
        var (asker, service) = (_members.Find(one => one.Login.Account == _sites.Importer)!, _members.Find(one => one.Login.Account == _sites.Exporter)!);
        var (subject, inbox, open) = ($"share.{import.Topic}.open", asker.Client.NewInbox(), (string?)null);
        using var requests = service.Client.Subscribe(subject, request => open = request.ReplyTo);
        using var answers = asker.Client.Subscribe(inbox, _ => Ledger.Report("import: passes an answer after it was removed", $"{subject} {_sites}"));
        if (!import.IsOn || !await World.EventuallyAsync(async () =>
        {
            Publish(asker, subject, inbox);
            await World.WaitAsync(0.5);
            return open is not null;
        }))
        {
            return;
        }

        _sites.RemoveImport(import.Kind, import.Subject);
        await ReloadAsync();
        Ledger.Count("imports: answers after the removal");
        service.Client.Publish(open!, "late"u8);
        await World.WaitAsync(1);
    }

    private void Listen(Member member, string pattern, string? queue)
    {
        var heard = Ledger.Open("subscriber with permissions", $"{member.Client.Name} on {pattern}", member.Login.Account, Promise.Once);
        _listeners.Add(new Listener(member, pattern, heard));
        var connections = new Dictionary<Message, int>();
        member.Client.Subscribe(pattern, Receive, queue);

        // A client that has changed its server may be there before a message that its former server has given to both.
        void Receive(NatsMessage delivery)
        {
            if (Ledger.Find(delivery.Payload) is { } message)
            {
                if (connections.TryGetValue(message, out var former) && former != member.Client.Connections)
                {
                    heard.AllowRepeat(message);
                }

                connections[message] = member.Client.Connections;
            }

            heard.Receive(delivery.Payload, $"as {delivery.Subject}");
        }
    }

    private async Task TalkAsync()
    {
        while (await PauseAsync(0.2))
        {
            Publish(Random.Pick(_members), $"share.{Random.Pick(Topics)}.{Random.Next(3)}");
        }
    }

    private async Task OperateAsync()
    {
        var isBusy = Random.Chance(0.6);
        while (isBusy && await PauseAsync(6))
        {
            var import = Random.Pick(_imports);
            if (Step($"{(import.IsOn ? "removes" : "puts back")} the import of {import.Subject}, and reloads"))
            {
                (import.IsOn, import.WasRemoved) = (!import.IsOn, true);
                _ways.Stir();
                _sites.RemoveImport(import.Kind, import.Subject);
                if (import.IsOn)
                {
                    _sites.Import(import.Kind, import.Subject, import.Keys);
                }

                _sites.All.SelectMany(static site => site.Processes).Where(static server => !server.IsHeld).ToList().ForEach(static server => server.Reload());
            }
        }
    }

    /// <summary>Publishes a message, and returns the subscriptions that have the right to it.</summary>
    private (Message Message, List<Destination> Hearers) Publish(Member member, string subject, string? replyTo = null)
    {
        var message = Ledger.Issue(member.Client.Name, member.Login.Account, subject, Random.Size(1, 500));
        List<(Account Account, string Subject)> places = member.Publish.Permit(subject) ? [(member.Login.Account, subject)] : [];
        if (places.Count > 0 && _imports.Find(import => SubjectFilter.Covers(import.Subject, subject) && (import.IsOn || !_isSettled)) is { } import
            && member.Login.Account == (import.Kind == "stream" ? _sites.Exporter : _sites.Importer))
        {
            places.Add((import.Kind == "stream" ? _sites.Importer : _sites.Exporter, import.Rename(subject)));
            message.SharedWith.Add(places[1].Account);
        }

        var hearers = _listeners.FindAll(listener => places.Exists(place => listener.Hears(place.Account, place.Subject))).ConvertAll(static one => one.Heard);
        hearers.ForEach(hearer => hearer.Allow(message));
        if (places.Exists(static place => SubjectFilter.Covers("taken.>", place.Subject)))
        {
            _stored.Allow(message);
            _ways.IfQuiet(message, () => OweToStream(member, message));
        }

        member.Client.Publish(subject, message.Payload, replyTo: replyTo);
        return (message, hearers);
    }

    /// <summary>A server that was held at a reload may still lack an import that was put back.</summary>
    private void OweToStream(Member member, Message message)
    {
        if (Ways.WasThere(member.Client, message) && !_imports.Exists(import => import.WasRemoved && SubjectFilter.Covers(import.Subject, message.Subject)))
        {
            Ledger.Count("imports: owed to their stream");
            message.Acknowledge("none, but the ways are quiet");
            _stored.Expect(message);
        }
    }

    /// <summary>Publishes as a user with all rights, until the stream has stored the message.</summary>
    private async Task ProbeStreamAsync(JetStreamClient auditor, Import import)
    {
        var (member, subject, probe) = (_members.Find(one => one.Login.Account == _sites.Exporter)!, $"share.{import.Topic}.0", (Message?)null);
        if (!await World.EventuallyAsync(async () =>
        {
            probe = Publish(member, subject).Message;
            await World.WaitAsync(0.5);
            var newest = await auditor.CallAsync($"STREAM.MSG.GET.{Stream}", new JsonObject { ["last_by_subj"] = import.Rename(subject) });
            return newest["message"] is { } found && Ledger.Find(StoredMessage.Of(found).Payload) == probe;
        }))
        {
            _stored.Report("gets nothing after the faults", probe!);
        }
    }

    /// <summary>Core messages may be lost while lines come back, so it publishes until each subscription with the right has got one.</summary>
    private async Task ProbeAsync(Member member, string subject)
    {
        var sent = new List<Message>();
        var deaf = new List<Destination>();
        await World.EventuallyAsync(async () =>
        {
            (var message, deaf) = Publish(member, subject);
            sent.Add(message);
            await World.WaitAsync(Math.Min(2, 0.05 * sent.Count));
            deaf.RemoveAll(hearer => sent.Exists(hearer.HasArrived));
            return deaf.Count == 0;
        });
        deaf.ForEach(hearer => hearer.Report("never gets what it has the right to", sent[^1]));
    }

    private sealed record Member(Login Login, Rights Publish, Rights Subscribe)
    {
        public NatsClient Client { get; set; } = null!;
    }

    private sealed record Listener(Member Member, string Pattern, Destination Heard)
    {
        /// <summary>A subscription must be allowed as a whole, and what is denied is filtered out of it.</summary>
        public bool Hears(Account account, string subject) =>
            account == Member.Login.Account && SubjectFilter.Covers(Pattern, subject) && Member.Subscribe.Permit(Pattern) && Member.Subscribe.Permit(subject);
    }

    /// <summary>An import under its own subject, behind a prefix, or under another subject.</summary>
    private sealed record Import(string Kind, string Topic, int Form)
    {
        public bool IsOn { get; set; } = true;

        public bool WasRemoved { get; set; }

        /// <summary>Whether its messages come under the subjects of the stream.</summary>
        public bool IsStored => Form > 0;

        public string Subject => $"share.{Topic}.*";

        public JsonObject Keys => Form switch
        {
            1 => new JsonObject { ["prefix"] = "taken" },
            2 => new JsonObject { ["to"] = $"taken.as.{Topic}.$1" },
            _ => [],
        };

        public string Rename(string subject) => Form switch
        {
            1 => $"taken.{subject}",
            2 => $"taken.as.{Topic}.{subject.Split('.')[^1]}",
            _ => subject,
        };
    }
}
