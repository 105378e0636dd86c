using System.Collections.Concurrent;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Settings;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>The accounts in which MQTT is used. An account gets its streams with its first MQTT client, and costs nothing until then. Any thread.</summary>
internal sealed class MqttAccounts(JetStreamGateway jetStream, StreamServices services, CurrentSettings settings, string server, MqttFormats formats)
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<Account, MqttAccount> _open = new();
    private readonly ConcurrentDictionary<Account, SharedCall<bool>> _creations = new();

    public IEnumerable<MqttAccount> All => _open.Select(static pair => pair.Value);

    /// <summary>How long a client waits for a server that is starting, and for new streams to be known there.</summary>
    private TimeSpan Timeout => CallTimes.Of(services.Time).RetryTime;

    /// <summary>The account as it is served with the streams that it has now; null if it lacks some.</summary>
    public MqttAccount? Find(Account account)
    {
        var api = jetStream.Find(account.Name);
        lock (_gate)
        {
            var (streams, known) = (account.HasJetStream ? MqttStreams.Find(api) : null, _open.GetValueOrDefault(account));
            if (known is not null && streams?.AreSameAs(known.Stores.Streams) == true)
            {
                return known;
            }

            if (known is not null)
            {
                Close(account);
            }

            return streams is null ? null : _open[account] = new MqttAccount(account, streams, api, services, settings, server, formats);
        }
    }

    /// <summary>Like <see cref="Find"/>, but for each message: does not look the streams up again if the account is served already.</summary>
    public MqttAccount? FindQuickly(Account account) => _open.GetValueOrDefault(account) ?? Find(account);

    /// <summary>Whether nats-server has left sessions in an account.</summary>
    public bool HasFormerSessions(Account account) => jetStream.Find(account.Name).Streams.Account.FindInCatalog(NatsServerSessions.StreamName) is not null;

    /// <summary>Finds an account, or creates its streams.</summary>
    /// <exception cref="MqttException">The account cannot have them.</exception>
    public async Task<MqttAccount> OpenAsync(Account account)
    {
        if (!account.HasJetStream)
        {
            throw new MqttException(ReasonCode.ServerUnavailable, "the client's account has no JetStream");
        }

        await jetStream.Ready.WaitAsync(Timeout, services.Time);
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
        _creations.TryRemove(account, out _);
        if (_open.TryRemove(account, out var known))
        {
            known.Dispose();
        }
    }

    private async Task<bool> CreateAsync(Account account)
    {
        var api = jetStream.Find(account.Name);
        var streams = await MqttStreams.CreateAsync(api, settings.Options.Mqtt.StreamReplicas);
        await Task.WhenAll(
            new[] { streams.Sessions, streams.Log, streams.Retained }.Select(stream => api.Streams.Account.ReachAsync(stream.Name, stream.Version, Timeout)));
        return true;
    }
}
