using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>
/// A work queue whose worker makes a consumer for each shift, and deletes it as soon as the server shows its acks. Jobs that are finished so never come again,
/// and those that it leaves go to the next shift.
/// </summary>
public sealed class ShiftsWorkload(World world) : Workload(world)
{
    private const string Stream = "SHIFTS";
    private const string Consumer = "shift";

    private readonly HashSet<Message> _finished = [];
    private DrawnStream _stream = null!;
    private Destination _done = null!;

    public override double Share => 0.1;

    public override Task SetUpAsync()
    {
        _stream = new DrawnStream(this, Stream);
        _stream.Config["retention"] = "workqueue";
        _done = Ledger.Open("worker in shifts", Stream, _stream.Account, Promise.AtLeastOnce);
        return _stream.CreateAsync();
    }

    public override async Task RunAsync()
    {
        while (await PauseAsync(1))
        {
            await Task.WhenAll(Enumerable.Range(0, Random.Size(1, 8)).Select(_ => PublishAsync()));
            var most = Random.Size(1, 20);
            if (Step($"works a shift of at most {most} jobs"))
            {
                await WorkAsync(most);
            }
        }
    }

    public override async Task SettleAsync()
    {
        await this.RequireWriteAsync(_done.Kind, PublishAsync);
        await _stream.RestAsync();
        await World.EventuallyAsync(async () =>
        {
            await WorkAsync(most: 100);
            return _done.IsSettled;
        });
    }

    private async Task<Message> PublishAsync()
    {
        var job = Ledger.Issue(_stream.Owner.Name, _stream.Account, $"{_stream.Root}.job");
        _done.Expect(job);
        await _stream.Owner.PublishAsync(job);
        return job;
    }

    private async Task WorkAsync(int most)
    {
        var (worker, begun, taken) = (_stream.Owner, World.Now, new List<Message>());
        await worker.CreateConsumerAsync(Stream, new JsonObject { ["durable_name"] = Consumer, ["ack_policy"] = "explicit" });
        foreach (var delivery in await worker.PullAsync(Stream, Consumer, most, seconds: 0.2))
        {
            worker.Answer(delivery);
            if (_done.Receive(delivery.Payload, $"{delivery}") is { } job)
            {
                taken.Add(job);
            }
        }

        taken.FindAll(_finished.Contains).ForEach(job => _done.Report("gets a job again that an earlier shift has finished", job));
        var areShown = (long?)(await worker.CallAsync($"CONSUMER.INFO.{Stream}.{Consumer}"))["num_ack_pending"] == 0;
        await worker.InsistAsync($"CONSUMER.DELETE.{Stream}.{Consumer}");

        // Acks are not confirmed, so a lost leader may take them along.
        if (areShown && _stream.IsCalmSince(begun))
        {
            _finished.UnionWith(taken);
            Ledger.Count("shifts: jobs that are finished for good", taken.Count);
        }
    }
}
