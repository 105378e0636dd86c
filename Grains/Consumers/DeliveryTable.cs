using System.Collections.Concurrent;

namespace Bayou.Grains.Consumers;

/// <summary>The deliveries of one channel by a key. Each is opened once, by the first caller that needs it. Any thread.</summary>
/// <param name="open">Starts a delivery from the state in the log; null if the log has no such subscription or consumer.</param>
internal sealed class DeliveryTable<TKey, TDelivery>(Func<TKey, Task<TDelivery?>> open)
    where TKey : notnull
    where TDelivery : DeliveryPump
{
    private readonly ConcurrentDictionary<TKey, Lazy<Task<TDelivery?>>> _deliveries = new();

    /// <summary>Deliveries that have begun. A caller of <see cref="OpenAsync"/> must itself stop one that begins after these were stopped.</summary>
    public IEnumerable<TDelivery> Running => _deliveries.Keys.Select(Find).OfType<TDelivery>();

    /// <summary>Finds a delivery, and starts it if necessary; null if there is none.</summary>
    public Task<TDelivery?> OpenAsync(TKey key) => AwaitAsync(key, _deliveries.GetOrAdd(key, static (added, open) => new(() => open(added)), open));

    /// <summary>Creates a delivery that the log does not have yet. Callers that need it meanwhile wait, or they would open a second one from the log.</summary>
    public async Task<TDelivery> CreateAsync(TKey key, Func<Task<TDelivery>> create)
    {
        var creation = new Lazy<Task<TDelivery?>>(async () => await create());
        while (true)
        {
            // An earlier search has to end first.
            if (await AwaitAsync(key, _deliveries.GetOrAdd(key, creation)) is { } delivery)
            {
                return delivery;
            }
        }
    }

    /// <summary>A delivery that has begun, or null.</summary>
    public TDelivery? Find(TKey key) =>
        _deliveries.TryGetValue(key, out var lazy) && lazy is { IsValueCreated: true, Value: { IsCompletedSuccessfully: true, Result: { } delivery } }
            ? delivery
            : null;

    public void Remove(TKey key) => _deliveries.TryRemove(key, out _);

    private async Task<TDelivery?> AwaitAsync(TKey key, Lazy<Task<TDelivery?>> lazy)
    {
        TDelivery? delivery = null;
        try
        {
            return delivery = await lazy.Value;
        }
        finally
        {
            if (delivery is null)
            {
                // Do not cache the miss: it may exist at the next call.
                _deliveries.TryRemove(new(key, lazy));
            }
        }
    }
}
