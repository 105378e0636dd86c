using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Uses PING and PONG to find out when the peer server has processed everything sent to it, since it answers in order. Any thread.</summary>
internal sealed class RoundTrips(Connection connection)
{
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private bool _hasEnded;

    /// <summary>Sends a PING. Completes with its PONG, or when the connection has ended.</summary>
    public Task AskAsync()
    {
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_waiting)
        {
            if (_hasEnded)
            {
                return Task.CompletedTask;
            }

            _waiting.Enqueue(answered);
            connection.Send(ServerWriter.Ping);
        }

        return answered.Task;
    }

    public void OnPong()
    {
        lock (_waiting)
        {
            if (_waiting.TryDequeue(out var answered))
            {
                answered.SetResult();
            }
        }
    }

    /// <summary>Completes all waiting tasks, because the connection has ended.</summary>
    public void End()
    {
        lock (_waiting)
        {
            _hasEnded = true;
            while (_waiting.TryDequeue(out var waiting))
            {
                waiting.SetResult();
            }
        }
    }
}
