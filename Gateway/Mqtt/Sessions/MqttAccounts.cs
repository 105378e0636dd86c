using System.Collections.Concurrent;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Settings;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// The accounts in which MQTT is used. An account gets its streams with its first MQTT client, and costs nothing until then. Without
/// <paramref name="jetStream"/>, they are at the hub. Any thread.
/// </summary>
internal sealed class MqttAccounts(JetStreamGateway? jetStream, StreamServices services, CurrentSettings settings, string server, MqttFormats formats)
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<Account, MqttAccount> _open = new();
    private readonly ConcurrentDictionary<Account, SharedCall<bool>> _creations = new();
    private readonly Dictionary<Account, StreamsAtHub> _hubs = [];
    private readonly Dictionary<Account, CopyReceiver> _expected = [];

    public IEnumerable<MqttAccount> All => _open.Select(static pair => pair.Value);

    /// <summary>How long a client waits for a server that is starting, and for new streams to be known there.</summary>
    private TimeSpan Timeout => CallTimes.Of(services.Time).RetryTime;

    /// <summary>The account as it is served with the streams that it has now; null if it lacks some.</summary>
    public MqttAccount? Find(Account account)
    {
        var api = jetStream?.Find(account.Name);
        lock (_gate)
        {
            var (hub, known) = (_hubs.GetValueOrDefault(account), _open.GetValueOrDefault(account));
            var streams = api is not null && account.HasJetStream ? MqttStreams.Find(api) : hub?.Current;
            if (known is not null && streams?.AreSameAs(known.Stores.Streams) == true)
            {
                return known;
            }

            if (known is not null)
            {
                End(account);
            }

            return streams is null ? null
                : _open[account] = new MqttAccount(
                    new AccountStores(account, streams, services, hub, server) { Formats = formats },
                    _expected.Remove(account, out var copies) ? copies : NewReceiver(account), api, services, settings, server);
        }
    }

    /// <summary>Whether it is not known yet if the account has streams.</summary>
    public bool IsUnknown(Account account) => jetStream is null ? !HubOf(account).HasAnswered : !jetStream.Ready.IsCompleted;

    /// <summary>Whether the hub could now say if the account has streams.</summary>
    public bool CanAskHub(Account account) => jetStream is null && HubOf(account) is { HasAnswered: false, IsInReach: true };

    /// <summary>Keeps the copies of other systems for an account that may have streams, until it is found or <see cref="EndExpecting"/>.</summary>
    public void Expect(Account account)
    {
        lock (_gate)
        {
            var hasOthers = settings.Options is { Leaves.IsUsed: true } or { Cluster: not null } || account.Router.HasClusters;
            if (hasOthers && MayHaveStreams(account) && !_open.ContainsKey(account) && !_expected.ContainsKey(account))
            {
                _expected[account] = NewReceiver(account);
            }
        }
    }

    public void EndExpecting(Account account)
    {
        lock (_gate)
        {
            if (_expected.Remove(account, out var copies))
            {
                copies.Dispose();
            }
        }
    }

    /// <summary>Like <see cref="Find"/>, but for each message: does not look the streams up again if the account is served already.</summary>
    public MqttAccount? FindQuickly(Account account) => _open.GetValueOrDefault(account) ?? Find(account);

    public bool MayHaveStreams(Account account) => jetStream is null || account.HasJetStream;

    /// <summary>Serves an account without a client if it has sessions that are not known here: those that nats-server has left, or those at the hub.</summary>
    public Task OpenUnknownAsync(Account account) => jetStream is null ? (HubOf(account) is { MayExist: true } hub ? hub.LookUpAsync() : Task.CompletedTask)
        : jetStream.Find(account.Name).Streams.Account.FindInCatalog(NatsServerSessions.StreamName) is not null ? OpenAsync(account)
        : Task.CompletedTask;

    /// <summary>Finds an account, or creates its streams.</summary>
    /// <exception cref="MqttException">The account cannot have them.</exception>
    public async Task<MqttAccount> OpenAsync(Account account)
    {
        if (!MayHaveStreams(account))
        {
            throw new MqttException(ReasonCode.ServerUnavailable, "the client's account has no JetStream");
        }

        if (jetStream is not null)
        {
            await jetStream.Ready.WaitAsync(Timeout, services.Time);
        }

        if (Find(account) is not { } found)
        {
            await _creations.GetOrAdd(account, key => new(() => CreateAsync(key))).CallAsync();
            found = Find(account) ?? throw new MqttException(ReasonCode.ServerUnavailable, "the streams of MQTT are not known here yet");
        }

        if (found.Stores.Streams.Retained is { MaxMessagesPerSubject: not 1 } retained)
        {
            throw new MqttException(
                ReasonCode.ServerUnavailable, $"the stream {retained.Name} keeps more than one message a subject, as before nats-server 2.10: delete it");
        }

        await found.PrepareAsync();
        return found;
    }

    public void Close(Account account)
    {
        lock (_gate)
        {
            End(account);
            EndExpecting(account);
            if (_hubs.Remove(account, out var hub))
            {
                hub.Dispose();
            }
        }
    }

    private void End(Account account)
    {
        _creations.TryRemove(account, out _);
        if (_open.TryRemove(account, out var known))
        {
            known.Dispose();
        }
    }

    private CopyReceiver NewReceiver(Account account) => new(account, settings.Options.MaxPendingBytes / 4);

    private StreamsAtHub HubOf(Account account)
    {
        lock (_gate)
        {
            return _hubs.TryGetValue(account, out var hub) ? hub : _hubs[account] = new StreamsAtHub(account, settings, services);
        }
    }

    private async Task<bool> CreateAsync(Account account)
    {
        if (jetStream is null)
        {
            await HubOf(account).LookUpAsync(creates: true);
            return true;
        }

        var api = jetStream.Find(account.Name);
        var streams = await MqttStreams.CreateAsync(api, settings.Options.Mqtt.StreamReplicas);
        await Task.WhenAll(
            new[] { streams.Sessions, streams.Log, streams.Retained }.Select(stream => api.Streams.Account.ReachAsync(stream.Name, stream.Version, Timeout)));
        return true;
    }
}
