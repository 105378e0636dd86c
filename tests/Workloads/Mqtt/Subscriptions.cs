using Bayou.Workloads.Clients.Mqtt;

namespace Bayou.Workloads.Mqtt;

/// <summary>The subscriptions that a device wants, and those that it has had. It asks on each connection for what is not confirmed yet.</summary>
/// <param name="client">The device's client.</param>
/// <param name="left">Called when a subscription stops being owed its messages.</param>
public sealed class Subscriptions(MqttClient client, Action<Subscription> left)
{
    private readonly List<Subscription> _all = [];

    public IReadOnlyList<Subscription> All => _all;

    public IEnumerable<Subscription> Wanted => _all.Where(static one => one.LeavingAt is null);

    public bool AreSettled => _all.TrueForAll(static one => one.IsActive || one.EndedAt is not null);

    /// <summary>Whether the user may lack the permission now, so that a refusal is no finding.</summary>
    public bool MayBeRefused { get; set; }

    private World World => client.World;

    /// <summary>The filter of a subscription identifier; empty for none.</summary>
    public string FindFilter(long? identifier) => identifier is { } number ? _all[(int)number - 1].Filter.Text : "";

    /// <summary>Subscribes, which replaces a subscription with the same filter.</summary>
    public void Add(MqttFilter filter)
    {
        var former = Wanted.FirstOrDefault(one => one.Filter.Text == filter.Text);
        _all.Add(new Subscription(filter, World.Now));
        if (former is not null)
        {
            Leave(former);
        }

        Ask();
    }

    public void Remove(Subscription subscription)
    {
        Leave(subscription);
        Ask();
    }

    /// <summary>Wants all filters once more, because the server has, or may have, lost them.</summary>
    public void Renew(bool areGone)
    {
        var (former, wanted) = (_all.FindAll(static one => one.EndedAt is null), Wanted.ToList());
        wanted.ForEach(Leave);
        former.ForEach(one => one.EndedAt = areGone ? World.Now : null);
        _all.AddRange(wanted.Select(one => new Subscription(one.Filter, World.Now)));
    }

    /// <summary>Sends the requests that this connection has not seen.</summary>
    /// <param name="isAgain">Whether to subscribe also to what the session has, as many programs do after each connect.</param>
    public void Ask(bool isAgain = false)
    {
        if (client.Connection is not { } connection)
        {
            return;
        }

        foreach (var subscription in _all.FindAll(one => one.EndedAt is null && one.AskedOn != connection))
        {
            var filter = subscription.Filter;
            if (subscription.LeavingAt is null && (subscription.GrantedAt is null || isAgain))
            {
                subscription.AskedOn = connection;
                client.Subscribe(filter, _all.IndexOf(subscription) + 1, code => OnGranted(subscription, code));
            }
            else if (subscription.LeavingAt is not null && !Wanted.Any(one => one.Filter.Text == filter.Text))
            {
                subscription.AskedOn = connection;
                client.Unsubscribe(filter.Text, _ => subscription.EndedAt = World.Now);
            }
        }
    }

    private void Leave(Subscription subscription)
    {
        (subscription.LeavingAt, subscription.AskedOn) = (World.Now, null);
        left(subscription);
    }

    private void OnGranted(Subscription subscription, int code)
    {
        if (code < Reason.Failure)
        {
            subscription.GrantedAt ??= World.Now;
            foreach (var replaced in _all.Take(_all.IndexOf(subscription)).Where(one => one.Filter.Text == subscription.Filter.Text))
            {
                replaced.EndedAt ??= World.Now;
            }
        }
        else if (!MayBeRefused)
        {
            World.Ledger.Report("mqtt device: is refused a subscription", $"{client.Name} gets 0x{code:X2} for {subscription.Filter}");
        }
    }
}
