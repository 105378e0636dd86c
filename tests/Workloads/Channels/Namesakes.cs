using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Channels;

/// <summary>
/// A worker that is still busy with the jobs of a channel when the operator deletes it. It acknowledges them when the next channel of that name has sent it
/// the same sequences, and fails with these new jobs, which must therefore come again.
/// </summary>
/// <param name="hands">The operator at the site of the channels.</param>
/// <param name="account">The account of the channels.</param>
/// <param name="hasWildcards">Whether the worker may subscribe by wildcard.</param>
internal sealed class Namesakes(SiteOperator hands, Account account, bool hasWildcards)
{
    private const string Kind = "streaming subscriber of a channel that is made anew";

    private readonly Random _random = Draws.For(hands.World.Options.Seed, nameof(Namesakes));

    private Workload Workload => hands.Workload;

    private World World => hands.World;

    public async Task RunAsync()
    {
        while (await World.WaitAsync(_random.Seconds(1, 20) * World.Slowness, World.StormEnded))
        {
            var (name, random) = (Workload.NewClientName("namesake"), new Random(_random.Next()));
            var wish = new StanSubscription(hasWildcards && random.Chance(0.8) ? $"{name}.*" : $"{name}.jobs")
            {
                Durable = name,
                Queue = random.Chance(0.3) ? name : null,
            };
            if (Workload.Step($"replaces {name}.jobs under {wish}"))
            {
                await ReplaceAsync($"{name}.jobs", wish, random);
            }
        }
    }

    private async Task ReplaceAsync(string channel, StanSubscription wish, Random random)
    {
        var (worker, publisher) = (NewApplication(wish.Durable!), NewApplication(Workload.NewClientName("publisher")));
        var (busy, deliveries, isDeleted) = (new List<StanMessage>(), new Dictionary<Message, int>(), false);
        var (former, count) = (new List<Message>(), random.Next(1, 4));
        StanClient? subscribed = null;
        await FillAsync(former);
        await WorkAsync("never gets a message", () => former.TrueForAll(job => job.AcknowledgedAt is null || deliveries.ContainsKey(job)));

        // A command that has failed may still delete the next channel.
        worker.IsDisturbed |= wish.Channel != channel;
        if ((await hands.RunAsync(random.Pick(hands.Site.Servers), ["channel", "delete", account.Qualify(channel), "--force"])).IsDone)
        {
            // One by name has ended with its channel, unnoticed. One by wildcard may lose its session, so that it gets another ack inbox.
            (isDeleted, subscribed) = (true, wish.Channel == channel ? null : subscribed);
            var jobs = new List<Message>();
            await FillAsync(jobs);
            await WorkAsync("loses a message to a late ack", () => jobs.TrueForAll(job => job.AcknowledgedAt is null || deliveries.GetValueOrDefault(job) > 1));
            World.Ledger.Count("streaming channels: made anew under a subscriber");
        }

        await Task.WhenAll(worker.EndAsync(isCrash: false), publisher.EndAsync(isCrash: false));
        if (World.Soak is not null)
        {
            // In two hours these channels would reach max_channels, and look like a leak.
            await hands.RunAsync(hands.Site.Servers[0], ["channel", "delete", account.Qualify(channel), "--force"]);
        }

        async Task FillAsync(List<Message> jobs)
        {
            while (jobs.Count < count)
            {
                var job = World.Ledger.Issue(publisher.Id, account, channel);
                jobs.Add(job);
                if ((await (await publisher.OpenAsync()).PublishAsync(channel, job.Payload, job.Name)).IsSuccess)
                {
                    job.Acknowledge("stored");
                }
            }
        }

        async Task WorkAsync(string failure, Func<bool> isDone)
        {
            if (!await World.EventuallyAsync(async () => await SubscribeAsync() && isDone()))
            {
                World.Ledger.Report($"{Kind}: {failure}", $"{worker.Id} with {wish}");
            }
        }

        async Task<bool> SubscribeAsync()
        {
            if (await worker.OpenAsync() is var session && session != subscribed)
            {
                subscribed = (await session.SubscribeAsync(wish, static () => { }, Take)).IsSuccess ? session : null;
                await (subscribed is null ? worker.EndAsync(isCrash: false) : Task.CompletedTask);
            }

            return subscribed is not null;
        }

        void Take(StanMessage delivery)
        {
            if (World.Ledger.Find(delivery.Payload) is { } job)
            {
                deliveries[job] = deliveries.GetValueOrDefault(job) + 1;
                if (!isDeleted)
                {
                    busy.Add(delivery);
                }
                else
                {
                    busy.FindAll(old => old.Sequence == delivery.Sequence).ForEach(static old => old.Acknowledge());
                }
            }
        }
    }

    private Application NewApplication(string id) => new(Workload, hands.Site, hands.Site, account, id);
}
