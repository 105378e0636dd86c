using Microsoft.Extensions.Hosting;

namespace Bayou.Gateway.Accounts;

/// <summary>Clears the matches that publishers keep. An idle publisher would hold on to ended subscriptions, their connections and their accounts.</summary>
internal sealed class MatchSweeper(AccountTable accounts, TimeProvider time) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            foreach (var account in accounts.All)
            {
                account.Router.Tree.ClearPublishersCaches();
            }
        }
    }
}
