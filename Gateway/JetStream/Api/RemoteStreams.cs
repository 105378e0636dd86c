using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.LiveMigration;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>Gives streams that copy from another JetStream a client in their account, and that account's rules.</summary>
internal sealed class RemoteStreams(Func<string, JetStreamApi> find, IGrainFactory grains, StoredMessages stored, string? domain, TimeProvider time)
    : IRemoteStreams
{
    /// <summary>Kept beside the settings, since each source looks up its own, and a stream may have thousands.</summary>
    private static readonly ConditionalWeakTable<StreamSettings, ILookup<string, string?>> DeliverSubjects = [];

    /// <summary>Null for a cluster by itself.</summary>
    public SuperCluster? SuperCluster { get; init; }

    public bool IsElsewhere(string stream) => SuperCluster?.FindHome(stream) is not null;

    public Task<AccountUsage[]> SumElsewhereAsync(string account) => SuperCluster?.Usage.SumAsync(account) ?? Task.FromResult<AccountUsage[]>([]);

    public IExternalReader OpenExternal(StreamSettings stream, StreamSource origin)
    {
        if (origin.External is null)
        {
            var named = DeliverSubjects.GetValue(stream, ListDeliverSubjects)[origin.Key].FirstOrDefault();
            origin = origin with { External = new ExternalOrigin(CopyConsumerNames.OwnApi, named ?? "", Id: "") };
        }

        var account = ChannelKey.Parse(stream.Name).Account;
        var api = Connect(account, origin.External!.Api);
        var reader = new ExternalReader(api, new ExternalConsumers(api, stream, origin, domain), stored);

        // The subjects under which Bayou and nats-server announce the API of a domain.
        string[] announced = [$"{origin.External.Api}.>", $"{origin.External.Api}.CONSUMER.>"];
        reader.Watches = Array.ConvertAll(announced, subject => find(account).Router.Watches.Add(Encoding.UTF8.GetBytes(subject), reader.OnReturned));
        return reader;
    }

    public OriginConsumers NameConsumers(StreamSettings stream) => new CopyConsumerNames(stream, domain)
        .List(origin => origin.External is { Api.Length: > 0 } || (origin.IsLocal && IsElsewhere(origin.KeyBeside(stream.Name))));

    public async Task<bool> TryRemoveConsumerAsync(StreamSettings stream, OriginConsumer consumer, string[] successors, bool isOverdue, CancellationToken end)
    {
        await using var api = Connect(ChannelKey.Parse(stream.Name).Account, consumer.Api);
        return await new ConsumerRemoval(api, consumer).TryAsync(successors, isOverdue, end);
    }

    public IOldAccount OpenOld(string account, IRemoteConnection connection) =>
        new OldAccount(account, new RemoteApi(connection, "$JS.API", "_INBOX", time), MovingTo(account), stored);

    public Task<string?> FinishMoveAsync(StreamSettings stream, StreamHandover handover, bool dryRun) =>
        MovingTo(ChannelKey.Parse(stream.Name).Account).FinishAsync(AccountStreams.Shown(stream), handover, dryRun);

    /// <summary>The subjects to which the prepared consumers of a stream's origins deliver, by the keys of the origins.</summary>
    private static ILookup<string, string?> ListDeliverSubjects(StreamSettings stream) => SettingsCodec.ConfigOf(stream).Origins
        .ToLookup(static origin => origin.ToSource().Key, static origin => origin.Consumer?.DeliverSubject, StringComparer.Ordinal);

    private RemoteApi Connect(string account, string prefix) =>
        new(new AccountConnection(() => (find(account).Router, find(account).Replies)), prefix, "$JSC.R", time);

    private MovingStreams MovingTo(string account) => new(find(account).Streams, grains, time);
}
