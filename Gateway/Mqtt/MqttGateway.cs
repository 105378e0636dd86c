using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Mqtt.Connections;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;
using Bayou.Records.Retries;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt;

/// <summary>
/// MQTT's side of a gateway: serves MQTT clients, and stores what NATS clients publish for them. It also serves each account that has the streams of MQTT
/// but no MQTT client here, since wills and old messages need a server after a restart too.
/// </summary>
internal sealed partial class MqttGateway(MqttAccounts accounts, AccountTable table, TimeProvider time, ILogger logger) : BackgroundService, IClientDialects
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<Account, bool> _inUse = new();

    /// <summary>For each account, the timestamp of the last try to create its streams.</summary>
    private readonly ConcurrentDictionary<Account, long> _tried = new();

    private bool _hasLoggedTooEarly;

    /// <summary>After a try to create an account's streams, retained messages of NATS clients do not wait for another for this long.</summary>
    private TimeSpan CreationPause => CallTimes.Of(time).JobPause * 10;

    public IClientDialect Open(ClientSession session) => new MqttConnection(session, accounts, logger);

    [SuppressMessage("Usage", "MA0022", Justification = "Null means that the publish need not wait.")]
    public Task? Prepare(ClientConnection publisher, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers)
    {
        var account = publisher.Account;
        if (headers.IndexOf(MqttHeaders.Prefix) < 0 || !accounts.MayHaveStreams(account))
        {
            return null;
        }

        if (!AsksToRetain(headers))
        {
            // The hub may have sessions that wait for the message, and is otherwise asked only once a second.
            return accounts.FindQuickly(account) is null && accounts.CanAskHub(account) && !HasJustTried(account) ? LookUpAsync(account) : null;
        }

        if (account.Router.Tree.IsDenied(publisher.Permissions, subject))
        {
            return null;
        }

        if (accounts.FindQuickly(account) is { } found)
        {
            return found.Stores.Unstored.AnnounceAsync() is { IsCompleted: false } announcing ? announcing : null;
        }

        return HasJustTried(account) ? null : CreateStreamsAsync(account);
    }

    public PublishOutcome? TryDispatch(ClientConnection publisher, in PublishedMessage message)
    {
        if (message.Headers.IndexOf(MqttHeaders.Prefix) < 0)
        {
            return null;
        }

        // A client that republishes an MQTT message with its headers gets the same QoS; the other headers are not taken as requests.
        var asked = MqttHeaders.ReadQos(message.Headers, MqttHeaders.Qos);
        var qos = asked > 0 ? asked : MqttHeaders.ReadQos(message.Headers);
        var retains = AsksToRetain(message.Headers);
        if ((qos == 0 && !retains) || message.Headers.Length + message.Payload.Length > Records.NewRecord.MaxContentBytes / 2)
        {
            return null;
        }

        if (accounts.FindQuickly(publisher.Account) is not { } account)
        {
            LogNotStored(logger, publisher);
            if (accounts.MayHaveStreams(publisher.Account) && accounts.IsUnknown(publisher.Account) && !Interlocked.Exchange(ref _hasLoggedTooEarly, true))
            {
                LogTooEarly(logger, publisher);
            }

            return null;
        }

        // The mark of a message that is sent with QoS 0 stays, unless a QoS is asked for.
        ReadOnlySpan<string> replaced = ["Nmqtt-Qos:", MqttQosHeader.Start, "Nats-Stream:", "Nmqtt-Origin:", "Nmqtt-Ordered:"];
        var headers = HeaderBlock.Rewrite(message.Headers, MqttHeaders.QosLine(qos), asked > 0 ? replaced : replaced[..^1]);
        return account.Stores.Publish(publisher.Dispatcher, message with { Headers = headers }, retains);
    }

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        table.Serve(
            account =>
            {
                accounts.Expect(account);
                _inUse[account] = true;
            },
            account => _inUse[account] = false);
        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            foreach (var entry in _inUse)
            {
                if (!entry.Value)
                {
                    accounts.Close(entry.Key);
                    _inUse.TryRemove(entry);
                    _tried.TryRemove(entry.Key, out _);
                }
                else if (accounts.Find(entry.Key) is null)
                {
                    await TryOpenAsync(entry.Key, stoppingToken);
                    if (!accounts.IsUnknown(entry.Key) && accounts.Find(entry.Key) is null)
                    {
                        accounts.EndExpecting(entry.Key);
                    }
                }
            }

            await Task.Delay(Pause, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        foreach (var account in accounts.All)
        {
            account.Stop();
        }
    }

    private static bool AsksToRetain(ReadOnlySpan<byte> headers) => MqttRetainHeader.IsSet(headers) && HeaderBlock.Find(headers, MqttHeaders.Pub).IsEmpty;

    private bool HasJustTried(Account account) => _tried.TryGetValue(account, out var at) && time.GetElapsedTime(at) < CreationPause;

    private async Task LookUpAsync(Account account)
    {
        await TryOpenAsync(account, CancellationToken.None);
        if (accounts.IsUnknown(account))
        {
            _tried[account] = time.GetTimestamp();
        }
    }

    private async Task CreateStreamsAsync(Account account)
    {
        try
        {
            await accounts.OpenAsync(account);
        }
        catch (Exception exception)
        {
            LogNotRetained(logger, account.Name, exception.Message);
        }

        _tried[account] = time.GetTimestamp();
    }

    private async Task TryOpenAsync(Account account, CancellationToken stopping)
    {
        try
        {
            await accounts.OpenUnknownAsync(account).WaitAsync(stopping);
        }
        catch (Exception exception)
        {
            // The next turn tries again. The error is logged when a client is refused for the same reason.
            LogNotOpened(logger, exception, account.Name);
        }
    }

    [LoggerMessage(3420, LogLevel.Debug, "The MQTT sessions that account {Account} has from nats-server, or at the hub, cannot be opened yet")]
    private static partial void LogNotOpened(ILogger logger, Exception exception, string account);

    [LoggerMessage(3428, LogLevel.Warning, "Messages for MQTT clients in account {Account} are not retained: {Reason}")]
    private static partial void LogNotRetained(ILogger logger, string account, string reason);

    [LoggerMessage(3421, LogLevel.Debug, "{Connection} - A message for MQTT clients is not stored: the account has no streams for MQTT, or none in reach")]
    private static partial void LogNotStored(ILogger logger, ClientConnection connection);

    [LoggerMessage(3471, LogLevel.Warning,
        "{Connection} - Messages of NATS clients are not stored for MQTT sessions until this server has reached its cluster or hub")]
    private static partial void LogTooEarly(ILogger logger, ClientConnection connection);
}
