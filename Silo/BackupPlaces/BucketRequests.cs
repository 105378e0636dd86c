namespace Bayou.Silo.BackupPlaces;

/// <summary>
/// Limits the time of each request to S3. The library has no such limit, so a backup would wait for ever on a connection that has gone silent, and would go
/// on renewing its lock.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="cancellation">Ends a request at once.</param>
internal sealed class BucketRequests(TimeProvider time, CancellationToken cancellation)
{
    private const int SlowestBytesPerSecond = 32 * 1024;

    private static readonly TimeSpan AnswerTime = TimeSpan.FromMinutes(1);

    /// <summary>Sends a request that carries few bytes.</summary>
    /// <exception cref="TimeoutException">It has taken too long.</exception>
    public Task<T> SendAsync<T>(Func<CancellationToken, Task<T>> send) => TransferAsync(bytes: 0, send);

    /// <summary>The same for an upload or download, which gets more time for its bytes.</summary>
    public async Task<T> TransferAsync<T>(long bytes, Func<CancellationToken, Task<T>> transfer)
    {
        var limit = AnswerTime + TimeSpan.FromSeconds(Math.Clamp(bytes, 0, int.MaxValue) / SlowestBytesPerSecond);
        using var deadline = new CancellationTokenSource(limit, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellation);
        try
        {
            return await transfer(end.Token);
        }
        catch (OperationCanceledException exception) when (deadline.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw new TimeoutException($"The request has not ended within {(int)limit.TotalSeconds} seconds.", exception);
        }
    }
}
