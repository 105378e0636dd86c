using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>Domains that each have a work queue and its consumer, mostly of the same names. Their clients may be in other domains.</summary>
public sealed class DomainsWorkload(World world) : Workload(world)
{
    private const string Consumer = "worker";

    private readonly List<Member> _members = [];
    private Account _account = null!;

    public override bool Fits => World.Leaves.Count > 0;

    public override double Share => 0.35;

    public override Task SetUpAsync()
    {
        _account = Random.Pick(World.Accounts);
        var areAlike = Random.Chance(0.75);
        foreach (var site in World.Leaves.Append(Random.Pick(World.Regions)))
        {
            var stream = areAlike ? "CHORES" : $"CHORES_{site}";
            _members.Add(new Member(site, stream, Ledger.Open("work queue of a domain", $"{stream} of {site}", _account, Promise.AtLeastOnce)));
        }

        Tell($"has {string.Join(", ", _members.Select(static member => member.Done.Name))} in {_account}");
        return Task.WhenAll(_members.Select(CreateAsync));
    }

    public override Task RunAsync() => Task.WhenAll([AskAsync(), .. _members.Select(PublishAsync)]);

    public override Task SettleAsync() => Task.WhenAll(_members.Select(async member =>
    {
        var publisher = ConnectJetStream(member.Site, _account.Owner, "publisher");
        await this.RequireWriteAsync(member.Done.Kind, () => PublishOneAsync(member, publisher));
        await member.Done.DrainAsync();
        foreach (var asker in World.Sites.Where(static site => site.Role != SiteRole.Copy).ToList().Select(site => Reach(site, member, "auditor")))
        {
            Judge(member, asker, await asker.RequireAsync($"STREAM.INFO.{member.Stream}"));
            await asker.Nats.CloseAsync();
        }
    }));

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (_members.Find(member => member.Site == backup.Original) is { } member)
        {
            var (auditor, twin) = (ConnectJetStream(backup.Copy, _account.Owner, "auditor"), member.Done.InBackup(backup));
            await auditor.ReadIntoAsync(member.Stream, twin);
            await auditor.Nats.CloseAsync();
        }
    }

    private Site DrawSiteFor(Member member) => Random.Chance(0.7) ? member.Site : Random.Pick(_members).Site;

    /// <summary>Connects at a site, for the JetStream of a member. A client of the member's own domain may name that too.</summary>
    private JetStreamClient Reach(Site site, Member member, string role) =>
        new(Connect(site, _account.Owner, role), site.Domain == member.Site.Domain && Random.Chance(0.7) ? "$JS.API" : $"$JS.{member.Site.Domain}.API");

    private async Task CreateAsync(Member member)
    {
        var owner = Reach(DrawSiteFor(member), member, "owner");
        await owner.CreateStreamAsync(new JsonObject
        {
            ["name"] = member.Stream,
            ["subjects"] = new JsonArray(member.Subject),
            ["retention"] = Random.Pick("workqueue", "workqueue", "interest"),
            ["num_replicas"] = member.Site.Replicas,
            ["placement"] = member.Site.Placement,
        });
        await owner.CreateConsumerAsync(
            member.Stream,
            new JsonObject { ["durable_name"] = Consumer, ["ack_policy"] = "explicit", ["ack_wait"] = JetStreamClient.Nanoseconds(Random.Seconds(1, 8)) });
        Detach(WorkAsync(member, owner));
    }

    private async Task PublishAsync(Member member)
    {
        var publisher = ConnectJetStream(DrawSiteFor(member), _account.Owner, "publisher");
        while (await PauseAsync(0.8))
        {
            await PublishOneAsync(member, publisher);
        }
    }

    private async Task<Message> PublishOneAsync(Member member, JetStreamClient publisher)
    {
        var message = Ledger.Issue(publisher.Name, _account, member.Subject, Random.Size(1, 500));
        member.Done.Expect(message);
        if (await publisher.PublishAsync(message) is { IsSuccess: true } ack && (string?)ack["domain"] != member.Site.Domain)
        {
            Ledger.Report("domain: an ack names another one", $"{member.Done.Name}: {ack}", message);
        }

        return message;
    }

    /// <summary>A job has arrived only when it is done: the worker fails at some, and they must come again.</summary>
    private async Task WorkAsync(Member member, JetStreamClient worker)
    {
        while (!World.Ended.IsCancellationRequested)
        {
            await worker.PullAsync(member.Stream, Consumer, Random.Next(1, 10), seconds: World.IsStorming ? 2 * World.Slowness : 5, delivery =>
            {
                if (World.IsStorming && Random.Chance(0.25))
                {
                    Ledger.Find(delivery.Payload)?.Note(worker.Name, $"gets it {delivery}, and fails");
                    worker.Answer(delivery, Random.Pick("-NAK", """-NAK {"delay":3000000000}""", "+WPI"));
                }
                else if (member.Done.Receive(delivery.Payload, $"{delivery}") is { } message)
                {
                    member.Done.Finish(message, worker.Name);
                    worker.Answer(delivery);
                }
            });
        }
    }

    private async Task AskAsync()
    {
        var askers = _members.ConvertAll(member => (member, Reach(Random.Pick(_members).Site, member, "asker")));
        while (await PauseAsync(2))
        {
            var (member, asker) = Random.Pick(askers);
            Judge(member, asker, await asker.CallAsync($"STREAM.INFO.{member.Stream}"));
        }
    }

    private void Judge(Member member, JetStreamClient asker, ApiAnswer info)
    {
        Ledger.Count("domains: requests");
        if (info.IsSuccess ? (string?)info["config"]!["subjects"]![0] != member.Subject : info.Error == ApiAnswer.StreamNotFound)
        {
            Ledger.Report("domain: a request is answered by another one", $"{asker.Name} asks for {member.Done.Name}: {info}");
        }
    }

    private sealed record Member(Site Site, string Stream, Destination Done)
    {
        public string Subject => $"chores.{Site}";
    }
}
