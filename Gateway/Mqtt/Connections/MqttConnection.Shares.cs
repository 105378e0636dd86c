using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Sessions;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>
/// The client's shared subscriptions. Messages that are in the log come from a <see cref="SharedSubscription"/>, and the others from a queue group. While the
/// cluster has a server that does not know stored shared subscriptions, all come from a queue group that has the share name alone, as they do there.
/// </summary>
internal sealed partial class MqttConnection
{
    /// <summary>Whether its shared subscriptions are stored; null until it has one. It does not change during a connection.</summary>
    private bool? _storesShares;

    /// <summary>Core NATS takes queue groups of one name for one group, whatever their subjects. So the name also stands for the filter.</summary>
    private byte[]? QueueGroupOf(byte[]? shareName, string filter) =>
        shareName is null || _storesShares != true ? shareName : SharedSubscription.GroupOf(filter);

    /// <summary>Called before shared subscriptions begin.</summary>
    private async Task PrepareSharesAsync() => _storesShares ??= await _account!.Stores.TryRaiseLevelAsync();

    /// <summary>Called after shared subscriptions have begun or ended, and the session is saved.</summary>
    /// <returns>The filters of those that were full.</returns>
    private async Task<HashSet<string>> UpdateSharesAsync(bool isResumed)
    {
        if (_storesShares != true)
        {
            var hasShares = _session!.Subscriptions.Any(static one => one.Filter.Group is not null);
            _account!.Shares.SetUpgrade(this, hasShares ? UpgradeSharesAsync : null);
            return [];
        }

        var full = await _session!.UpdateSharesAsync(_account!.Shares, isResumed, Options.Mqtt.MaxShareMembers);
        if (full.Count > 0)
        {
            full.ForEach(filter => RefuseMember(_subscriptions.Find(filter)!, isResumed));
            _session.Subscribe(_subscriptions, end: 0);
        }

        return [.. full];
    }

    /// <summary>Ends a subscription for which there is no room. One of an earlier connection is only hidden, so that the next one tries again.</summary>
    private void RefuseMember(SessionSubscription subscription, bool isResumed)
    {
        CountLimit("mqtt.max_share_members");
        var refusal = Refuse(subscription.Record, ReasonCode.QuotaExceeded, "it has as many members as mqtt.max_share_members allows, or finds no room");
        _subscriptions.Remove(subscription);
        StopListening(subscription);
        if (isResumed)
        {
            _subscriptions.Set(new SessionSubscription(subscription.Record, subscription.Filter) { Refusal = refusal, IsShareFull = true });
        }
    }

    /// <summary>The client has to connect again, for its queue groups to get their new names. It joins first, so that messages wait for it meanwhile.</summary>
    private async Task UpgradeSharesAsync()
    {
        await _session!.UpdateSharesAsync(_account!.Shares, isResumed: true, Options.Mqtt.MaxShareMembers);
        Close(ReasonCode.AdministrativeAction);
    }

    /// <summary>Comes before the session is saved as one that is away. The sweeper would otherwise give acknowledged messages to other members.</summary>
    private async Task LeaveSharesAsync(Session session)
    {
        if (_storesShares is null)
        {
            return;
        }

        _account!.Shares.SetUpgrade(this, upgrade: null);
        try
        {
            await session.LeaveSharesAsync();
        }
        catch (Exception exception) when (IsOfStore(exception))
        {
            // The shared subscription tries again at each sweep.
            LogNotSaved(logger, Connection, Describe(exception));
        }
    }
}
