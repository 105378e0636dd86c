using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Sessions;

/// <summary>Closes many sessions at once.</summary>
public static class SessionClosing
{
    /// <summary>Grain calls under way at a time.</summary>
    public const int Parallelism = 64;

    /// <summary>Closes these sessions, and none that their clients have opened since. <paramref name="onClosed"/> gets the id of each client.</summary>
    public static Task CloseSessionsAsync(this IGrainFactory grains, IEnumerable<KeyValuePair<string, SessionState>> listed, Action<string>? onClosed = null) =>
        ForEachAsync(listed, async one =>
        {
            if (await grains.GetGrain<IClientGrain>(one.Key).CloseAsync(new SessionEpoch(one.Value.Epoch)))
            {
                onClosed?.Invoke(one.Key);
            }
        });

    /// <summary>Closes whichever sessions these clients have now.</summary>
    public static Task CloseClientsAsync(this IGrainFactory grains, IEnumerable<string> clients) =>
        ForEachAsync(clients, client => grains.GetGrain<IClientGrain>(client).CloseAsync(expected: null));

    private static async Task ForEachAsync<T>(IEnumerable<T> all, Func<T, Task> close)
    {
        foreach (var some in all.Chunk(Parallelism))
        {
            await Task.WhenAll(some.Select(close));
        }
    }
}
