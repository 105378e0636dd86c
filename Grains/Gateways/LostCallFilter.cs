using Bayou.Records.Retries;

namespace Bayou.Grains.Gateways;

/// <summary>
/// Fails the open grain calls of a gateway process when a silo is lost. Orleans does that for the calls of silos only, so those of a gateway would wait for
/// their timeout, and leave their request no time for another try.
/// </summary>
/// <remarks>
/// A gateway does not know which silo runs a call. So a call is spared if it is answered within the time of a link, or has a timeout of its own.
/// </remarks>
/// <param name="nextLoss">Returns a task that completes when the next silo is lost.</param>
/// <param name="time">Times the calls.</param>
public sealed class LostCallFilter(Func<Task> nextLoss, TimeProvider time) : IOutgoingGrainCallFilter
{
    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    public Task Invoke(IOutgoingGrainCallContext context) =>
        context.Request.GetDefaultResponseTimeout() is null ? WatchAsync(context.Invoke) : context.Invoke();

    internal async Task WatchAsync(Func<Task> invoke)
    {
        var (start, loss) = (time.GetTimestamp(), nextLoss());
        var call = invoke();
        await Task.WhenAny(call, loss);
        if (!call.IsCompleted && CallTimes.Of(time).LinkTimeout - time.GetElapsedTime(start) is { Ticks: > 0 } rest)
        {
            await call.WaitAsync(rest, time, CancellationToken.None).ConfigureAwait(Quietly);
        }

        if (!call.IsCompleted)
        {
            call.Ignore();
            throw new SiloUnavailableException("A server was lost while the call was under way.");
        }

        await call;
    }
}
