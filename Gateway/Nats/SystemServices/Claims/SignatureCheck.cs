using Microsoft.Extensions.Hosting;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>
/// Checks the signatures of all accounts once clients are served, with half a processor at most. Clients do not wait for this pass: an account's own signatures
/// are checked before its first client is let in. The preloaded accounts that have passed are then stored.
/// </summary>
internal sealed class SignatureCheck(AccountStore store, IAccountReload reload, IHostApplicationLifetime lifetime, TimeProvider time) : BackgroundService
{
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(20);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var isStarted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = lifetime.ApplicationStarted.Register(isStarted.SetResult);
        await isStarted.Task.WaitAsync(stoppingToken);

        var (areValid, begun) = (true, time.GetTimestamp());
        foreach (var signature in store.Accounts.Signatures)
        {
            areValid &= signature.IsValid;
            if (time.GetElapsedTime(begun) >= Turn)
            {
                await Task.Delay(Turn, time, stoppingToken);
                begun = time.GetTimestamp();
            }
        }

        if (!areValid)
        {
            store.Refresh();
        }

        reload.StorePreloads();
    }
}
