using Microsoft.Extensions.Logging;

namespace Bayou.Links;

/// <summary>
/// The connection on which a process without replicas sends requests to a silo and receives the answers. It reconnects when it breaks; requests that were open
/// then are lost.
/// </summary>
public sealed class RequestLink : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly LinkLane _lane;
    private readonly Task _running;

    /// <summary>Starts connecting to the silo, and keeps reconnecting until it is disposed.</summary>
    public RequestLink(string silo, LinkAddress address, IAnswerReceiver receiver, LinkOptions options, TimeProvider time, ILogger logger)
    {
        _lane = new LinkLane(silo, PeerLane.Requests, options, () => address, time, static _ => { }, static _ => { }, logger, receiver);
        _running = Task.Run(() => _lane.RunAsync(_stopping.Token));
    }

    /// <summary>Whether requests can be sent now. Any thread.</summary>
    public bool IsConnected => _lane.IsConnected;

    /// <summary>Adds a request for the next <see cref="Flush"/>; false where it cannot be sent. Any thread.</summary>
    public bool TryAdd(ReadOnlySpan<byte> head, ReadOnlySpan<byte> content) => _lane.TryAdd(head, content);

    /// <summary>Sends what was added, on this thread unless a write is already under way. To be called without holding a lock.</summary>
    public void Flush() => _lane.Flush();

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
        _stopping.Dispose();
    }
}

/// <summary>Receives a silo's answers over a <see cref="RequestLink"/>. Called on any thread, without a lock.</summary>
public interface IAnswerReceiver
{
    /// <summary>Handles an answer that has arrived. The receiver owns its bytes.</summary>
    void OnAnswer(ReadOnlyMemory<byte> frame);

    /// <summary>The connection is gone, and with it every request that was not answered.</summary>
    void OnBroken();
}
