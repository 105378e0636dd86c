using Bayou.Records;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Wakes callers that wait for new channels. Any thread.</summary>
internal sealed class ChannelArrivals
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<GroupId> _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private GroupId _newest;

    /// <summary>Completed with the newest group once there is one that came after <paramref name="known"/>.</summary>
    public Task<GroupId> WaitForAsync(GroupId known, CancellationToken cancellation)
    {
        lock (_gate)
        {
            return _newest > known ? Task.FromResult(_newest) : _next.Task.WaitAsync(cancellation);
        }
    }

    /// <summary>Records the newest group in the metadata, and wakes the waiting callers if it is new.</summary>
    public void Note(GroupId newest)
    {
        lock (_gate)
        {
            if (newest > _newest)
            {
                _newest = newest;
                _next.SetResult(newest);
                _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }
        }
    }
}
