using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>Tells parts of this server when a client, here or on another server, subscribes to exactly the subject that they wait for. Any thread.</summary>
public sealed class SubscriberWatches
{
    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], Watch[]> _watches = new(Utf8KeyComparer.Instance);

    /// <summary>Calls <paramref name="onSubscribed"/> after each new subscription, until the result is disposed of. The callback must not block.</summary>
    public IDisposable Add(byte[] subject, Action onSubscribed)
    {
        var watch = new Watch(this, subject, onSubscribed);
        lock (_gate)
        {
            _watches[subject] = [.. _watches.GetValueOrDefault(subject, []), watch];
        }

        return watch;
    }

    /// <summary>Called once a subscription can receive messages.</summary>
    internal void OnSubscribed(byte[] subject)
    {
        Watch[] watches;
        lock (_gate)
        {
            watches = _watches.GetValueOrDefault(subject, []);
        }

        Array.ForEach(watches, static watch => watch.OnSubscribed());
    }

    private void Remove(byte[] subject, Watch watch)
    {
        lock (_gate)
        {
            if (_watches.Remove(subject, out var watches) && Array.FindAll(watches, other => other != watch) is [_, ..] others)
            {
                _watches[subject] = others;
            }
        }
    }

    private sealed class Watch(SubscriberWatches owner, byte[] subject, Action onSubscribed) : IDisposable
    {
        public Action OnSubscribed => onSubscribed;

        public void Dispose() => owner.Remove(subject, this);
    }
}
