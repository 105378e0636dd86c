using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;

namespace Bayou.Hosting;

/// <summary>Requests without which a server cannot start.</summary>
internal static class SiloRequests
{
    /// <summary>
    /// Retries a request until a silo answers. A silo may be busy, be lost at this moment, or not know yet of this server, which has just joined.
    /// </summary>
    /// <param name="time">The clock for the pauses.</param>
    /// <param name="ask">Sends the request.</param>
    /// <param name="cancellationToken">Stops the retries.</param>
    /// <param name="onFailure">Called with the exception of each failed attempt.</param>
    public static async Task<T> InsistAsync<T>(TimeProvider time, Func<Task<T>> ask, CancellationToken cancellationToken, Action<Exception>? onFailure = null)
    {
        var pauses = CallTimes.Of(time).CallPauses();
        while (true)
        {
            try
            {
                return await ask();
            }
            catch (Exception exception) when (exception.IsFailedCall() || exception.GetBaseException() is IFailedCall or ObjectDisposedException)
            {
                onFailure?.Invoke(exception);
                await Task.Delay(pauses.Next(), time, cancellationToken);
            }
        }
    }

    /// <summary>Retries a request without a result until a silo answers.</summary>
    public static Task InsistAsync(TimeProvider time, Func<Task> ask, CancellationToken cancellationToken, Action<Exception>? onFailure = null) => InsistAsync(
        time,
        async () =>
        {
            await ask();
            return true;
        },
        cancellationToken,
        onFailure);
}
