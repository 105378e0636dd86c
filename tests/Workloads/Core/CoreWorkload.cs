using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Core;

/// <summary>
/// Core NATS across all routes, leaves and lines: subscriptions, queue groups, requests and headers. Faults may lose a message, and one that is under way
/// while the ways change may come twice or late. While the ways are quiet, and after the faults, each reaches all its subscribers.
/// </summary>
public sealed class CoreWorkload(World world) : Workload(world)
{
    private const string NameHeader = "Core-Name";

    /// <summary>More than the ways that a message can take in any world.</summary>
    private const int MostArrivals = 12;

    private static readonly string[] Subjects = ["core.news.local", "core.news.world", "core.weather.local", "core.weather", "core.news.world.late"];
    private static readonly string[] Filters = [.. Subjects, "core.>", "core.*", "core.*.local", "core.news.>"];

    private readonly List<Audience> _audiences = [];
    private readonly List<NatsClient> _publishers = [];
    private readonly List<NatsClient> _clients = [];
    private List<Site> _sites = [];
    private Ways? _ways;
    private TimeSpan _changedAt;
    private TimeSpan? _ringSince;
    private int _connections;
    private bool _isProbing;

    /// <summary>A ring of leaves and regions is never without it, since a world in which messages circle must be ended early.</summary>
    public override double Share => IsRing ? 1 : World.Sites.Count > 1 ? 0.3 : 0.12;

    private bool IsRing => World.Leaves.Exists(static leaf => leaf.SpansRegions);

    public override void Configure()
    {
        _sites = [.. World.Sites];
        _sites.ForEach(site => site.Processes.ForEach(server => server.Logged += ReadLog));
        World.Leaves.FindAll(static leaf => leaf.SpansRegions).ForEach(WatchForRing);
    }

    public override Task SetUpAsync()
    {
        foreach (var account in World.Accounts)
        {
            foreach (var site in _sites)
            {
                _publishers.Add(Join(site, account, "publisher"));
                Listen(Open(account, Random.Chance(0.5) ? "core.>" : Random.Pick(Filters), queue: null), site);
            }

            for (var groups = Random.Next(1, 3); groups > 0; groups--)
            {
                var group = Open(account, Random.Pick(Filters), $"group{groups}");
                for (var members = Random.Next(1, 4); members > 0; members--)
                {
                    Listen(group, Random.Pick(_sites));
                }
            }

            var responder = Join(Random.Pick(_sites), account, "responder");
            responder.Subscribe("echo.core", request => responder.Publish(request.ReplyTo!, request.Payload, request.Headers), Random.Pick(null, "echoes"));
        }

        return Task.CompletedTask;
    }

    public override Task RunAsync()
    {
        _ways = new Ways(this, _sites);
        return Task.WhenAll(TalkAsync(), AskAsync(), ShuffleAsync());
    }

    public override async Task SettleAsync()
    {
        List<Message> round = [];
        if (!await World.EventuallyAsync(async () =>
        {
            round = [.. _publishers.SelectMany(publisher => Subjects.Select(subject => Publish(publisher, subject)))];
            await World.WaitAsync(2);
            return round.TrueForAll(message => _audiences.TrueForAll(audience => !audience.Wants(message) || audience.Arrivals.ContainsKey(message)));
        }))
        {
            foreach (var message in round)
            {
                message.Acknowledge("none, but all faults are long over");
                _audiences.FindAll(audience => audience.Wants(message)).ForEach(audience => audience.Destination.Expect(message));
            }
        }

        _audiences.ForEach(static audience => audience.Destination.Close());
        await Task.WhenAll(_publishers.Select(async asker =>
        {
            if (!await World.EventuallyAsync(() => EchoAsync(asker)))
            {
                Ledger.Report("core request: is never answered", $"{asker.Name} at {asker.Server}");
            }

            if (!await World.EventuallyAsync(async () => await asker.RequestAsync("echo.silent", []) is { Status: NatsMessage.NoResponders }))
            {
                Ledger.Report("core request: is never told that it has no responders", $"{asker.Name} at {asker.Server}");
            }
        }));
    }

    private static Headers HeadersOf(Message message) =>
        message.Payload.Length % 2 == 0 ? [] : [(NameHeader, message.Name), ("Twice", "one"), ("Twice", new string('x', 1 + (message.Payload.Length % 300)))];

    private NatsClient Join(Site site, Account account, string role)
    {
        _clients.Add(Connect(site, account.Owner, role));
        return _clients[^1];
    }

    private Audience Open(Account account, string filter, string? queue)
    {
        var name = $"{queue ?? "subscription"}-{_audiences.Count + 1}";
        _audiences.Add(new Audience(account, filter, queue, Ledger.Open(queue is null ? "subscription" : "queue group", name, account, Promise.AtLeastOnce)));
        return _audiences[^1];
    }

    private void Listen(Audience audience, Site site)
    {
        var client = Join(site, audience.Account, "subscriber");
        audience.Members.Add(new Listener(client, client.Subscribe(audience.Filter, arrived => Receive(audience, client, arrived), audience.Queue)));
        Tell($"{client.Name} at {site} in {audience.Account} is {audience.Destination.Name} on {audience.Filter}");
    }

    private Message Publish(NatsClient publisher, string subject)
    {
        var message = Ledger.Issue(publisher.Name, publisher.Login.Account, subject, Random.Size(1, Random.Chance(0.02) ? 70_000 : 500));
        message.Note(publisher.Name, $"is at {publisher.Server}");
        _audiences.FindAll(audience => audience.Wants(message)).ForEach(audience => audience.Destination.Allow(message));
        NoteConnections();
        publisher.Publish(subject, message.Payload, HeadersOf(message));
        _ways?.IfQuiet(message, () => Owe(publisher, message));
        return message;
    }

    private void Owe(NatsClient publisher, Message message)
    {
        if (Ways.WasThere(publisher, message))
        {
            message.Acknowledge("none, but the ways are quiet");
            var owed = _audiences.FindAll(audience => audience.Wants(message) && audience.Members.TrueForAll(member => Ways.WasThere(member.Client, message)));
            owed.ForEach(audience => audience.Destination.Expect(message));
            Ledger.Count("core: arrivals owed", owed.Count);
        }
    }

    private void Receive(Audience audience, NatsClient client, NatsMessage arrived)
    {
        if (audience.Destination.Receive(arrived.Payload, $"by {client.Name} at {client.Server}") is not { } message)
        {
            return;
        }

        NoteConnections();
        var arrivals = audience.Arrivals[message] = audience.Arrivals.GetValueOrDefault(message) + 1;
        var isQuiet = message.SentAt > _changedAt + Ways.Unrest;
        if (arrivals > MostArrivals)
        {
            World.Abandon("core message: circles", $"{message} at {audience.Destination.Name}", _ringSince ?? TimeSpan.Zero, message);
        }
        else if (arrivals > 1 && isQuiet)
        {
            audience.Destination.Report("repeated", message);
        }
        else if (isQuiet && audience.Queue is null && audience.Newest.GetValueOrDefault(message.Publisher)?.SentAt > message.SentAt)
        {
            audience.Destination.Report("out of order", message);
        }

        audience.Newest[message.Publisher] = message;
        if (arrived.Subject != message.Subject || !arrived.Headers.SequenceEqual(HeadersOf(message)))
        {
            audience.Destination.Report("has another subject or other headers", message);
        }
    }

    /// <summary>A client that connects again changes the ways too.</summary>
    private void NoteConnections()
    {
        var connections = _clients.Sum(static client => client.Connections);
        (_changedAt, _connections) = (connections == _connections ? _changedAt : World.Now, connections);
    }

    /// <summary>Notes when a leaf first reaches a second region. No message can circle before.</summary>
    private void WatchForRing(Site leaf)
    {
        var reached = new HashSet<Site>();
        leaf.Processes.ForEach(server => server.Logged += line =>
        {
            reached.UnionWith(leaf.Hubs.Where(hub => line.Contains($"to the hub \"{hub}-", StringComparison.Ordinal)));
            _ringSince ??= reached.Count > 1 ? World.Now : null;
        });
    }

    private void ReadLog(string line)
    {
        if (Ways.TellsOfChange(line))
        {
            _changedAt = World.Now;
            Detach(ProbeAsync());
        }
    }

    /// <summary>Publishes while the ways change, in every phase.</summary>
    private async Task ProbeAsync()
    {
        if (_isProbing)
        {
            return;
        }

        _isProbing = true;
        for (var pause = 0.02; World.Now < _changedAt + Ways.Unrest && _publishers.Count > 0; pause = Math.Min(2 * pause, IsRing ? 0.2 : 1))
        {
            await World.WaitAsync(pause);
            Publish(Random.Pick(_publishers), Random.Pick(Subjects));
        }

        _isProbing = false;
    }

    private async Task TalkAsync()
    {
        while (await PauseAsync(0.4))
        {
            var publisher = Random.Pick(_publishers);
            for (var burst = Random.Pick(1, 1, 1, 5); burst > 0; burst--)
            {
                Publish(publisher, Random.Pick(Subjects));
            }
        }
    }

    private async Task AskAsync()
    {
        while (await PauseAsync(1))
        {
            await EchoAsync(Random.Pick(_publishers));
        }
    }

    private async Task<bool> EchoAsync(NatsClient asker)
    {
        var message = Ledger.Issue(asker.Name, asker.Login.Account, "echo.core", Random.Size(1, 500));
        if (await asker.RequestAsync(message.Subject, message.Payload, HeadersOf(message)) is not { Status: 0 } answer)
        {
            return false;
        }

        Ledger.Count("core: requests answered");
        if (Ledger.Find(answer.Payload) != message || !answer.Headers.SequenceEqual(HeadersOf(message)))
        {
            Ledger.Report("core request: gets another answer", $"{asker.Name}: {answer.Headers} {answer.Text}", message);
        }

        return true;
    }

    /// <summary>Moves subscribers to other sites. Interest that stayed behind would swallow the messages of a queue group.</summary>
    private async Task ShuffleAsync()
    {
        while (await PauseAsync(4))
        {
            var audience = Random.Pick(_audiences);
            var (member, site, way) = (Random.Pick(audience.Members), Random.Pick(_sites), Random.Pick("unsubscribes", "closes", "crashes"));
            if (Step($"{member.Client.Name} {way}, and a new subscriber comes at {site}"))
            {
                audience.Members.Remove(member);
                if (way == "unsubscribes")
                {
                    member.Subscription.Dispose();
                }
                else
                {
                    Detach(member.Client.CloseAsync(isCrash: way == "crashes"));
                }

                Listen(audience, site);
            }
        }
    }
}
