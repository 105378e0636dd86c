using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.LiveMigration;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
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

    /// <summary>Gives the server's present settings.</summary>
    public Func<GatewayOptions?> Options { get; init; } = static () => null;

    public bool IsElsewhere(string stream) => SuperCluster?.FindHome(stream) is not null;

    public Task<AccountUsage[]> SumElsewhereAsync(string account) => SuperCluster?.Usage.SumAsync(account) ?? Task.FromResult<AccountUsage[]>([]);

    /// <summary>A configured name is preferred, since a leaf that has lost its disk then finds its consumers again.</summary>
    public ulong NumberSite(StreamSettings stream) => domain is not null || Options() is not { Leaves.Remotes.Count: > 0 } options ? 0
        : (options.Cluster is { } cluster ? cluster.Name : options.ServerName) is { Length: > 0 } name
            ? BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(name)))
            : (ulong)stream.Created;

    public IExternalReader OpenExternal(StreamSettings stream, StreamSource origin, ulong site)
    {
        if (origin.External is null)
        {
            var named = DeliverSubjects.GetValue(stream, ListDeliverSubjects)[origin.Key].FirstOrDefault();
            origin = origin with { External = new ExternalOrigin(CopyConsumerNames.OwnApi, named ?? "", Id: "") };
        }

        var account = ChannelKey.Parse(stream.Name).Account;
        var api = Connect(account, origin.External!.Api);
        var reader = new ExternalReader(api, new ExternalConsumers(api, stream, origin, domain, site), stored);

        // The subjects under which Bayou and nats-server announce the API of a domain.
        string[] announced = [$"{origin.External.Api}.>", $"{origin.External.Api}.CONSUMER.>"];
        reader.Watches = Array.ConvertAll(announced, subject => find(account).Router.Watches.Add(Encoding.UTF8.GetBytes(subject), reader.OnReturned));
        return reader;
    }

    public OriginConsumers NameConsumers(StreamSettings stream, ulong site) => new CopyConsumerNames(stream, domain, site)
        .List(origin => origin.External is { Api.Length: > 0 } || (origin.IsLocal && IsElsewhere(origin.KeyBeside(stream.Name))));

    public async Task<bool> TryRemoveConsumerAsync(string stream, OriginConsumer consumer, string[] successors, bool isOverdue, CancellationToken end)
    {
        await using var api = Connect(ChannelKey.Parse(stream).Account, consumer.Api);
        return await new ConsumerRemoval(api, consumer).TryAsync(successors, isOverdue, end);
    }

    public IOldAccount OpenOld(string account, IRemoteConnection connection) =>
        new OldAccount(account, new RemoteApi(connection, "$JS.API", "_INBOX", time), MovingTo(account), stored);

    public Task<string?> FinishMoveAsync(StreamSettings stream, StreamHandover handover, bool dryRun) =>
        MovingTo(ChannelKey.Parse(stream.Name).Account).FinishAsync(AccountStreams.Shown(stream), handover, dryRun);

    /// <summary>The subjects to which the prepared consumers of a stream's origins deliver, by the keys of the origins.</summary>
    private static ILookup<string, string?> ListDeliverSubjects(StreamSettings stream) => SettingsCodec.ConfigOf(stream).Origins
        .ToLookup(static origin => origin.ToSource().Key, static origin => origin.Consumer?.DeliverSubject, StringComparer.Ordinal);

    private RemoteApi Connect(string account, string prefix)
    {
        var isOwn = prefix == CopyConsumerNames.OwnApi || (domain is not null && prefix == DomainSubjects.ApiOf(domain))
            || find(account).Streams.Account.ImportsItselfAs(prefix);
        var right = isOwn ? RequestRight.OwnAccount : RequestRight.OtherAccounts;
        return new(new AccountConnection(() => (find(account).Router, find(account).Replies), right), prefix, "$JSC.R", time);
    }

    private MovingStreams MovingTo(string account) => new(find(account).Streams, grains, time);
}
