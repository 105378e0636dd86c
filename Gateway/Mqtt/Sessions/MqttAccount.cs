using System.Text;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>MQTT in one account on this server, from the moment that its streams are known until they, the account or the server end. Any thread.</summary>
internal sealed partial class MqttAccount : IDisposable
{
    /// <summary>Failed sweeps in a row after which the failure is logged: more than a failover takes.</summary>
    private const int QuietFailures = 5;

    /// <summary>Null if the streams are at a hub.</summary>
    private readonly JetStreamApi? _api;

    private readonly StreamServices _services;
    private readonly CopyReceiver _copies;
    private readonly InternalSubscription[] _subscriptions;
    private readonly CancellationTokenSource _stopping = new();
    private readonly SharedCall<bool> _prepare;
    private volatile bool _isPrepared;

    public MqttAccount(AccountStores stores, CopyReceiver copies, JetStreamApi? api, StreamServices services, CurrentSettings settings, string server)
    {
        (Stores, _api, _services, _prepare, _isPrepared) = (stores, api, services, new(MoveSessionsAsync), api is null);
        var account = stores.Account;
        Owners = new SessionOwners(Stores, server);
        Shares = new SharedSubscriptions(Stores, Owners, settings, services.Logger);
        Sweeper = new Sweeper(Stores, Owners, Shares, settings, services.Logger);
        _subscriptions =
        [
            .. Owners.Subjects.Select(subject => account.Router.Subscribe(Encoding.UTF8.GetBytes(subject), Owners, scope: InterestScope.Cluster)),
            account.Router.Subscribe(Encoding.UTF8.GetBytes(Shares.Subject), Shares, scope: InterestScope.Cluster),
            account.Router.Subscribe(Encoding.UTF8.GetBytes(LateValues.Subject), Stores.LateValues, scope: InterestScope.Cluster),
            account.Router.Subscribe(Encoding.UTF8.GetBytes(Stores.Unstored.Subject), Stores.Unstored, scope: InterestScope.Cluster),
        ];
        if ((_copies = copies).Attach(stores) is > 0 and var count)
        {
            LogCopiesDropped(services.Logger, count, account.Name);
        }

        _ = Task.Run(() => SweepAsync(_stopping.Token));
    }

    public AccountStores Stores { get; }

    public SessionOwners Owners { get; }

    public SharedSubscriptions Shares { get; }

    public Sweeper Sweeper { get; }

    private NatsServerSessions FormerSessions =>
        new(Stores, name => _api!.Streams.Account.FindInCatalog(name) is { } stream ? new LocalStream(stream, Stores.Publishers, _services) : null);

    /// <summary>Completes when clients can be served.</summary>
    public Task PrepareAsync() => _isPrepared ? Task.CompletedTask : _prepare.CallAsync();

    /// <summary>Stops sweeping. The connections go on until the server sends their clients away.</summary>
    public void Stop() => _stopping.Cancel();

    /// <summary>Closes the connections. Their clients reconnect, and then use the account's current streams.</summary>
    public void Dispose()
    {
        Stop();
        Array.ForEach(_subscriptions, Stores.Account.Router.Unsubscribe);
        _copies.Dispose();
        Stores.Unstored.Dispose();
        Array.ForEach(Owners.All, static owner => _ = owner.EndAsync(ReasonCode.AdministrativeAction));
    }

    private async Task<bool> MoveSessionsAsync()
    {
        if (!_isPrepared && await FormerSessions.MoveAsync() is > 0 and var count)
        {
            LogMoved(_services.Logger, count, Stores.Account.Name);
        }

        return _isPrepared = true;
    }

    private async Task SweepAsync(CancellationToken stopping)
    {
        for (var failures = 0; !stopping.IsCancellationRequested;)
        {
            try
            {
                await PrepareAsync();
                Shares.Tend();
                await Stores.CheckStreamsAsync();
                await Sweeper.SweepAsync();
                await Shares.UpgradeAsync();
                if (_api is not null)
                {
                    await FormerSessions.DeleteStreamsAsync(_api);
                }

                failures = 0;
            }
            catch (Exception exception)
            {
                if (++failures == QuietFailures && !stopping.IsCancellationRequested)
                {
                    LogNotSwept(_services.Logger, exception, Stores.Account.Name);
                }
            }

            await Task.Delay(Sweeper.Interval, _services.Time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    [LoggerMessage(3411, LogLevel.Information, "Moved {Count} MQTT sessions of nats-server in account {Account}")]
    private static partial void LogMoved(ILogger logger, int count, string account);

    [LoggerMessage(3470, LogLevel.Warning,
        "{Count} messages of leaves or regions miss the MQTT sessions of account {Account}: more than a quarter of max_pending came before these were open")]
    private static partial void LogCopiesDropped(ILogger logger, long count, string account);

    [LoggerMessage(3412, LogLevel.Warning, "The MQTT sessions of account {Account} cannot be tended, retrying")]
    private static partial void LogNotSwept(ILogger logger, Exception exception, string account);
}
