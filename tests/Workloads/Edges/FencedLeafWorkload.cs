using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>
/// A leaf whose consumer delivers into a stream of another site, although the leaf may not publish to one of its subjects. The deliveries are core messages
/// and may be lost, so they are not in the ledger. Each has its original subject as its payload.
/// </summary>
public sealed class FencedLeafWorkload(World world) : Workload(world)
{
    private const string Books = "BOOKS";
    private const string Shelf = "SHELF";
    private const string Open = "books.open";
    private const string Denied = "books.denied";
    private const string Feed = "shelf.feed";
    private const string Mark = "Bayou-Denied-Subject";

    private Account _account = null!;
    private Site _leaf = null!;
    private JetStreamClient _publisher = null!;
    private JetStreamClient _keeper = null!;
    private bool _hasHeardDenied;

    public override bool Fits => World.Leaves.Count > 0 && World.Accounts.Any(static account => !account.IsGlobal);

    public override double Share => 0.4;

    public override void Configure()
    {
        (_account, _leaf) = (Random.Pick(World.Accounts.Where(static account => !account.IsGlobal).ToList()), Random.Pick(World.Leaves));
        _leaf.HubLogins[_account].Entry!.Block("permissions").Block("publish")["deny"] = new JsonArray(Denied);
    }

    public override async Task SetUpAsync()
    {
        var home = Random.Pick(World.Regions.Concat(World.Leaves).Except([_leaf]).ToList());
        Tell($"delivers {Books} of {_leaf} into {Shelf} of {home} in {_account}");
        (_publisher, _keeper) = (ConnectJetStream(_leaf, _account.Owner, "publisher"), ConnectJetStream(home, _account.Owner, "keeper"));
        _keeper.Nats.Subscribe(Feed, Hear);
        await Task.WhenAll(_publisher.CreateStreamAsync(Describe(Books, "books.*", _leaf)), _keeper.CreateStreamAsync(Describe(Shelf, Feed, home)));
        await _publisher.CreateConsumerAsync(Books, new JsonObject { ["durable_name"] = "feed", ["ack_policy"] = "none", ["deliver_subject"] = Feed });
    }

    public override async Task RunAsync()
    {
        while (await PauseAsync(1))
        {
            Publish(Random.Pick(Open, Denied));
        }
    }

    public override async Task SettleAsync()
    {
        List<StoredMessage> stored = [];
        if (!await World.EventuallyAsync(async () =>
        {
            Publish(Denied);
            stored = await _keeper.ReadAsync(Shelf);
            return _hasHeardDenied && stored.Exists(static message => Encoding.UTF8.GetString(message.Payload) == Denied);
        }))
        {
            Ledger.Report("fenced leaf: a delivery with a denied subject never arrives", $"from {_leaf} at {_keeper.Name}");
        }

        foreach (var message in stored.Where(static message =>
            message.Subject != (Encoding.UTF8.GetString(message.Payload) == Denied ? Feed : Open) || message.Headers[Mark] is not null))
        {
            Ledger.Report("fenced leaf: a delivery is stored with a wrong subject or its mark", $"{message.Subject} at sequence {message.Sequence}");
        }
    }

    private static JsonObject Describe(string stream, string subject, Site site) => new()
    {
        ["name"] = stream,
        ["subjects"] = new JsonArray(subject),
        ["no_ack"] = true,
        ["num_replicas"] = site.Replicas,
        ["placement"] = site.Placement,
    };

    private void Publish(string subject) => _publisher.Nats.Publish(subject, Encoding.UTF8.GetBytes(subject));

    private void Hear(NatsMessage message)
    {
        Ledger.Count("fenced leaf: deliveries");
        _hasHeardDenied |= message.Subject == Denied;
        if (message.Subject != Encoding.UTF8.GetString(message.Payload) || message.Headers[Mark] is not null != (message.Subject == Denied))
        {
            Ledger.Report("fenced leaf: a subscriber gets a wrong subject or mark", $"{message.Subject} at {_keeper.Name}");
        }
    }
}
