using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Streams;

/// <summary>A stream that keeps everything, with publishers that wait for each ack and a durable consumer that pulls.</summary>
public class EventLogWorkload(World world) : Workload(world)
{
    protected const string Consumer = "reader";

    private Destination _stored = null!;
    private Destination _read = null!;

    public override double Share => 0.4;

    protected virtual string Stream => "EVENTS";

    /// <summary>First token of the stream's subjects.</summary>
    protected virtual string Topic => "events";

    protected virtual IReadOnlyList<Site> Sites => World.Sites;

    protected virtual int Replicas => Site.Replicas;

    protected Site Site { get; private set; } = null!;

    protected Account Account { get; private set; } = null!;

    /// <summary>Read once for each client.</summary>
    protected virtual Login Login => Account.Owner;

    public override async Task SetUpAsync()
    {
        (Site, Account) = (Random.Pick(Sites), Random.Pick(World.Accounts));
        _stored = Ledger.Open("stream", Stream, Account, Promise.OnceInOrder);
        _read = Ledger.Open("pull consumer", $"{Stream}.{Consumer}", Account, new Promise(Repeats.Flagged));
        var owner = ConnectJetStream(Site, Login, "owner");
        await owner.CreateStreamAsync(new JsonObject
        {
            ["name"] = Stream,
            ["subjects"] = new JsonArray($"{Topic}.>"),
            ["num_replicas"] = Replicas,
            ["placement"] = Site.Placement,
            ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
        });
        await owner.CreateConsumerAsync(
            Stream,
            new JsonObject { ["durable_name"] = Consumer, ["ack_policy"] = "explicit", ["ack_wait"] = JetStreamClient.Nanoseconds(Random.Seconds(1, 8)) });
        Tell($"has {Stream} at {Site} in {Account}");
        Detach(ReadAsync(owner, _read, World.Ended));
    }

    public override Task RunAsync() => Task.WhenAll(Enumerable.Range(0, Random.Next(1, 4)).Select(_ => PublishAsync()));

    public override async Task SettleAsync()
    {
        var auditor = ConnectJetStream(Site, Login, "auditor");
        await this.RequireWriteAsync(_stored.Kind, () => PublishOneAsync(auditor));
        await auditor.ReadIntoAsync(Stream, _stored);
    }

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (backup.Original != Site)
        {
            return;
        }

        var (auditor, read) = (ConnectJetStream(backup.Copy, Login, "auditor"), _read.InBackup(backup, Promise.AtLeastOnce));
        await auditor.ReadIntoAsync(Stream, _stored.InBackup(backup));
        using var drained = new CancellationTokenSource();
        var reading = ReadAsync(auditor, read, drained.Token);
        await read.DrainAsync();
        if (!await auditor.AwaitEndAsync(Stream, Consumer))
        {
            Ledger.Report($"{read.Kind}: never comes to its end", read.Name);
        }

        await drained.CancelAsync();
        await reading;
        await auditor.Nats.CloseAsync();
    }

    private async Task PublishAsync()
    {
        var publisher = ConnectJetStream(Site, Login, "publisher");
        while (await PauseAsync(0.3))
        {
            await PublishOneAsync(publisher);
        }
    }

    private async Task<Message> PublishOneAsync(JetStreamClient publisher)
    {
        var message = Ledger.Issue(publisher.Name, Account, $"{Topic}.{Random.Next(5)}", Random.Size(1, 2000));
        _stored.Expect(message);
        _read.Expect(message);
        await publisher.PublishAsync(message);
        return message;
    }

    private async Task ReadAsync(JetStreamClient reader, Destination read, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            await reader.PullAsync(Stream, Consumer, Random.Next(1, 20), seconds: 2, delivery =>
            {
                if (read.Receive(delivery.Payload, $"{delivery}", isFlagged: delivery.Count > 1) is { } message)
                {
                    read.Finish(message, reader.Name);
                    Detach(AcknowledgeAsync(reader, delivery, read, message));
                }
            });
        }
    }

    private async Task AcknowledgeAsync(JetStreamClient reader, Delivery delivery, Destination read, Message message)
    {
        if (Random.Chance(0.5))
        {
            reader.Answer(delivery);
        }
        else if (await reader.ConfirmAsync(delivery))
        {
            message.Note(reader.Name, "has its ack confirmed");
            read.ConfirmAck(message, World.Now);
        }
    }
}
