using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>Serves the clients of other clusters with the streams of this one, and reports the conflicts that concern it.</summary>
internal sealed partial class HomeService : IAddressedReceiver
{
    private readonly ConditionalWeakTable<IInternalSubscriber, FromServer> _fromServers = [];
    private readonly SuperCluster _cluster;
    private readonly StreamCatalog _catalog;
    private readonly AccountTable _accounts;
    private readonly Func<string, JetStreamApi> _find;
    private readonly IServerReplicas? _replicas;
    private readonly ILogger _logger;

    public HomeService(
        SuperCluster cluster, StreamCatalog catalog, AccountTable accounts, Func<string, JetStreamApi> find, IServerReplicas? replicas, ILogger logger)
    {
        (_cluster, _catalog, _accounts, _find, _replicas, _logger) = (cluster, catalog, accounts, find, replicas, logger);
        cluster.Directory.ConflictFound = conflict => _ = Task.Run(() => ReportAsync(conflict));
        cluster.Calls.Handle(JetStreamApi.ForwardVerb, async (_, body) =>
        {
            var request = DirectoryJson.Read<ForwardedRequest>(body);
            await accounts.LoadAsync(request.Account);
            return await find(request.Account).AnswerAsync(request);
        });
        cluster.Calls.Handle(MergedLists.Verb, async (_, body) =>
        {
            var question = DirectoryJson.Read<DescribeQuestion>(body);
            return DirectoryJson.Write(await find(question.Account).Lists!.DescribeAsync(question.Names));
        });
    }

    public IInternalSubscriber? Find(Account account, ReadOnlySpan<byte> address, in PublishedMessage message)
    {
        if (message.Publisher is not ClusterPeer { Terms.SharesJetStream: true } || !HomeAddress.TryRead(address, out var hops, out var key))
        {
            return null;
        }

        if (key.IsEmpty)
        {
            if (!account.HasJetStream)
            {
                // An operator's account may not be loaded yet, if it has had no client here. Load it for the next message.
                _ = _accounts.LoadAsync(account.Name);
            }

            return _catalog.Known.IsCompleted ? _find(account.Name).FindReceiver(message.Subject, hops) : Refuse(account, key, message);
        }

        var receiver = _catalog.FindPublisher(account.Router, key, message.Subject)
            ?? (Encoding.UTF8.GetString(key) is var name && ChannelKey.Parse(name).Account == account.Name ? _cluster.Publishes.FindOnward(name, hops) : null)
            ?? Refuse(account, key, message);
        return receiver is not null && HomeAddress.IsOfServer(address) ? _fromServers.GetValue(receiver, static stream => new(stream)) : receiver;
    }

    /// <summary>Answers "no responders" for a stream that is gone or has other subjects by now. A server that is still starting cannot know that.</summary>
    private IInternalSubscriber? Refuse(Account account, ReadOnlySpan<byte> key, in PublishedMessage message)
    {
        _cluster.Publishes.BrokenRuns.Add(message.ReplyTo);
        var replies = _find(account.Name).Replies;
        if (!key.IsEmpty && !_catalog.Known.IsCompleted)
        {
            var ack = new PubAck(ChannelKey.Parse(Encoding.UTF8.GetString(key)).Name, domain: null);
            replies.Send(message.ReplyTo, replyTo: [], ack.Refuse(ApiErrors.ClusterNotAvail));
        }
        else if (!message.ReplyTo.IsEmpty)
        {
            replies.SendWithHeaders(message.ReplyTo, ServerWriter.NoRespondersOn(message.Subject), payload: []);
        }

        return null;
    }

    /// <summary>The servers of both clusters log a conflict. One server of the younger stream's cluster announces it.</summary>
    private async Task ReportAsync(DirectoryConflict conflict)
    {
        if (conflict.Older.Home == _cluster.Name || conflict.Younger.Home == _cluster.Name)
        {
            LogConflict(conflict);
        }

        if (conflict.Younger.Home == _cluster.Name && _replicas is not null && (await _replicas.DescribeAsync(channel: null))?.Leader == _replicas.Name)
        {
            _find(conflict.Younger.Account).Advisories.TellConflict(conflict.Younger.Name, conflict.Younger.Home, conflict.ToString());
        }
    }

    [LoggerMessage(3303, LogLevel.Warning,
        "Conflict of streams: {Conflict}. Each of the two clusters serves its clients with its own, all others use the first. Delete or change one of them")]
    private partial void LogConflict(DirectoryConflict conflict);

    /// <summary>Passes on what a server of another cluster has published itself, like a message of this server.</summary>
    private sealed class FromServer(IInternalSubscriber stream) : IInternalSubscriber
    {
        public bool IsReceiver => true;

        public void OnMessage(in PublishedMessage message) => stream.OnMessage(message with { Publisher = null });

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: a server's own messages are sent without waiting for the end of a read.
        }
    }
}
