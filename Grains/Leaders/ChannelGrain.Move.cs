using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Leaders;

/// <summary>The leader's part in a stream's move to another cluster.</summary>
public sealed partial class ChannelGrain
{
    /// <summary>Gateways keep new publishes back by now. Those that they had sent before are stored once none has come for this long.</summary>
    private static readonly TimeSpan RestTime = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan RestTimeout = TimeSpan.FromSeconds(2);

    public Task<BatchBytes?> HoldAsync(ulong hold) => ReadStreamAsync(async (channel, _) =>
    {
        if (await channel.QueryAsync(static machine => machine.Hold) < hold)
        {
            if (!await ComesToRestAsync(channel))
            {
                return null;
            }

            try
            {
                await deliveries.EndAsync(channel.Group);
                await channel.HoldAsync(hold);
            }
            finally
            {
                channel.Resume();
            }
        }

        return await channel.QueryAsync(machine => machine.Hold == hold ? new BatchBytes(machine.Save(withUnsaved: true)) : (BatchBytes?)null);
    });

    private async Task<bool> ComesToRestAsync(ChannelReplica channel)
    {
        var (begun, before) = (time.GetTimestamp(), await channel.FindRestAsync());
        while (time.GetElapsedTime(begun) < RestTimeout)
        {
            await Task.Delay(RestTime, time);
            var now = await channel.FindRestAsync();
            if (now is not null && now == before)
            {
                return true;
            }

            before = now;
        }

        return false;
    }
}
