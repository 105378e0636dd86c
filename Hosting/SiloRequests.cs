using Bayou.Grains.Interfaces;
using Bayou.Replication;

namespace Bayou.Hosting;

/// <summary>Requests without which a server cannot start.</summary>
internal static class SiloRequests
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Asks until a silo answers, which may be busy, or be lost at this moment, or not have heard yet of this server, which has just joined.</summary>
    /// <param name="ask">Asks.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <param name="onFailure">Hears why it did not work this time.</param>
    public static async Task<T> InsistAsync<T>(Func<Task<T>> ask, CancellationToken cancellationToken, Action<Exception>? onFailure = null)
    {
        while (true)
        {
            try
            {
                return await ask();
            }
            catch (Exception exception) when (exception is TimeoutException or OrleansException or LeaderMovedException
                || exception.GetBaseException() is ReplicaUnavailableException or ObjectDisposedException)
            {
                onFailure?.Invoke(exception);
                await Task.Delay(Pause, cancellationToken);
            }
        }
    }

    /// <summary>The same for a request without an answer.</summary>
    public static Task InsistAsync(Func<Task> ask, CancellationToken cancellationToken, Action<Exception>? onFailure = null) => InsistAsync(
        async () =>
        {
            await ask();
            return true;
        },
        cancellationToken,
        onFailure);
}
