using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Channels;

/// <summary>
/// Programs that make a durable by wildcard, alone or as a queue group, unsubscribe it at the same time, and repeat nothing. Whatever fails, the server must
/// not remember one that no channel has: new work queues would wait for it for ever.
/// </summary>
/// <param name="hands">The operator at the site of the channels.</param>
/// <param name="account">The account of the channels.</param>
/// <param name="pattern">The wildcard.</param>
/// <param name="channels">The channels that it can match. The first exists from the start.</param>
internal sealed class WildcardVisits(SiteOperator hands, Account account, string pattern, List<Channel> channels)
{
    /// <summary>The durables of the visits with a request that has failed.</summary>
    private readonly List<string> _doubted = [];

    private Workload Workload => hands.Workload;

    public async Task RunAsync()
    {
        while (await Workload.PauseAsync(1.5))
        {
            var (name, workers) = (Workload.NewClientName("visitor"), Workload.Random.Pick(1, 1, 2, 3));
            if (Workload.Step($"{name} comes and goes with {workers} workers"))
            {
                await VisitAsync(name, workers);
            }
        }
    }

    public async Task CheckAsync()
    {
        foreach (var durable in _doubted)
        {
            if (await HasAsync(pattern, durable) && !(await Task.WhenAll(channels.Select(channel => HasAsync(channel.Name, durable)))).Contains(true)
                && await HasAsync(pattern, durable))
            {
                Workload.Ledger.Report("streaming durable: is known by its wildcard, and on no channel", $"{durable} at {hands.Site}");
            }
        }
    }

    private async Task VisitAsync(string durable, int workers)
    {
        var wish = new StanSubscription(pattern) { Durable = durable, Queue = workers > 1 ? durable : null, Start = StartPosition.NewOnly };
        List<Application> visitors =
            [.. Enumerable.Range(1, workers).Select(number => new Application(Workload, hands.Site, hands.Site, account, $"{durable}-{number}"))];
        var sessions = await Task.WhenAll(visitors.Select(static visitor => visitor.OpenAsync()));
        if (!await AllSucceedAsync(session => session.SubscribeAsync(wish, static () => { }, static delivery => delivery.Acknowledge()))
            || !await AllSucceedAsync(session => session.LeaveAsync(wish, keepsDurable: false)))
        {
            _doubted.Add(durable);
        }

        await Task.WhenAll(visitors.Select(static visitor => visitor.EndAsync(isCrash: false)));

        async Task<bool> AllSucceedAsync(Func<StanClient, Task<StanAnswer>> ask) =>
            Array.TrueForAll(await Task.WhenAll(sessions.Select(ask)), static answer => answer.IsSuccess);
    }

    /// <summary>Asks until the server either would delete the durable, or says that there is none.</summary>
    private async Task<bool> HasAsync(string channel, string durable)
    {
        string[] line = ["channel", "delete-durable", account.Qualify(channel), durable, "--force", "--dry-run"];
        CommandResult? result = null;
        await hands.RequireAsync(
            "command: channel delete-durable is never answered",
            () => $"{durable} of {channel}: {result}",
            async () => (result = await hands.RunAsync(hands.Site.Servers[0], line)).IsDone);
        return result!.Output.Contains("would go", StringComparison.Ordinal);
    }
}
