using System.Text;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Carries requests without headers to the hub alone, so that no subscriber of the leaf is taken for a hub that may be asked. Any thread, while nothing else
/// is sent through <paramref name="hub"/>.
/// </summary>
/// <param name="account">Takes the answers.</param>
/// <param name="hub">The connection.</param>
/// <param name="time">The clock for round trips.</param>
/// <param name="isAway">Whether the hub's JetStream is away for now. A request then fails, and does not count as one that the hub never takes.</param>
internal sealed class HubRequests(AccountConnection account, HubConnection hub, TimeProvider time, Func<bool> isAway) : IRemoteConnection
{
    /// <summary>A PONG that takes longer has waited behind other bytes.</summary>
    private static readonly TimeSpan LateTime = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    public Task<IAsyncDisposable> SubscribeAsync(string subject, Action<ReceivedMessage> handler) => account.SubscribeAsync(subject, handler);

    public Task<bool> PublishAsync(string subject, string? replyTo, byte[] payload, params (string Name, string Value)[] headers)
    {
        lock (_gate)
        {
            var obstacle = hub.Send(new PublishedMessage
            {
                Subject = AccountConnection.Encode(subject), ReplyTo = Encoding.UTF8.GetBytes(replyTo ?? ""), Payload = payload,
            });
            hub.Flush();

            // A connection that has ended has no interests, so it looks like a hub that may not be asked.
            return obstacle == HubObstacle.Congested || !hub.IsOurs ? throw new IOException("the connection cannot carry a request")
                : obstacle == HubObstacle.Unwanted && isAway() ? throw new IOException("its JetStream is not available")
                : Task.FromResult(obstacle == HubObstacle.None);
        }
    }

    /// <summary>Waits for the message that the connection is bringing, and says whether more may be on their way.</summary>
    public async Task<bool> IsBusyAsync(CancellationToken end)
    {
        var begun = time.GetTimestamp();
        await hub.SettleAsync().WaitAsync(end);
        return time.GetElapsedTime(begun) >= LateTime;
    }
}
