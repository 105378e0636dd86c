using Bayou.Import.Encryption;
using Bayou.Import.Subscriptions;
using Bayou.Import.Wire;
using Google.Protobuf;

namespace Bayou.Import.Cluster;

/// <summary>
/// The clients and subscriptions of a cluster node, rebuilt from the newest snapshot of its Raft log and the commands after it. The log does not record which
/// of the last commands were committed; the node that was stopped last has the committed ones.
/// </summary>
internal sealed class ClusterHistory
{
    private readonly SortedDictionary<string, SourceClient> _clients = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, ChannelHistory> _channels = new(StringComparer.Ordinal);
    private readonly Func<string, ulong> _lastStored;

    private ClusterHistory(Func<string, ulong> lastStored) => _lastStored = lastStored;

    /// <summary>Last index and term of the log.</summary>
    public string Position { get; private set; } = "";

    public IReadOnlyList<SourceClient> Clients => [.. _clients.Values];

    public IEnumerable<string> Channels => _channels.Keys;

    /// <summary>Reads the log in <paramref name="directory"/>; <paramref name="lastStored"/> gives the last sequence in a channel's files.</summary>
    /// <exception cref="SourceException">The log cannot be read.</exception>
    public static ClusterHistory Read(string directory, string clusterId, ReadOnlySpan<byte> key, Func<string, ulong> lastStored)
    {
        using var cipher = key.IsEmpty ? SourceCipher.None() : SourceCipher.ForRaftLog(key);
        var history = new ClusterHistory(lastStored);
        var folder = RaftFolder.Find(directory, clusterId);
        var (snapshot, snapshotIndex) = folder.ReadSnapshot();
        if (snapshot is not null)
        {
            history.Restore(snapshot);
            history.Position = $"index {snapshotIndex}, a snapshot";
        }

        folder.ReadEntries(entry =>
        {
            if (entry.Index > snapshotIndex)
            {
                history.Take(entry, cipher);
            }
        });
        return history;
    }

    public SubscriptionRecords SubscriptionsOf(string channel) =>
        _channels.TryGetValue(channel, out var history) ? history.Subscriptions : new SubscriptionRecords();

    public ChannelHistory? Find(string channel) => _channels.GetValueOrDefault(channel);

    private void Take(in RaftEntry entry, SourceCipher cipher)
    {
        Position = $"index {entry.Index} of term {entry.Term}";
        if (entry.IsCommand && entry.Data.Length > 0)
        {
            Apply(Parse(entry, cipher));
        }
    }

    /// <summary>Parses a command, and decrypts it first if its first byte marks it as encrypted.</summary>
    private static RaftOperation Parse(in RaftEntry entry, SourceCipher cipher)
    {
        var data = entry.Data;
        if (SourceCipher.MayBeSealed(data) && !cipher.TryOpen(data, out data))
        {
            throw new SourceException($"Entry {entry.Index} of the Raft log is encrypted, and there is no key or not the right one.");
        }

        try
        {
            return RaftOperation.Parser.ParseFrom(data);
        }
        catch (InvalidProtocolBufferException exception)
        {
            throw new SourceException($"Entry {entry.Index} of the Raft log is no command: {exception.Message}", exception);
        }
    }

    private void Restore(RaftSnapshot snapshot)
    {
        foreach (var client in snapshot.Clients)
        {
            _clients[client.Id] = SourceClient.Of(client);
        }

        foreach (var channel in snapshot.Channels)
        {
            Open(channel.Channel).Restore(channel);
        }
    }

    private void Apply(RaftOperation operation)
    {
        switch (operation.Type)
        {
            case RaftOperation.Types.Type.Publish:
                foreach (var message in operation.Publish.Messages)
                {
                    Open(message.Channel).Publish(message);
                }

                break;
            case RaftOperation.Types.Type.Subscribe when _clients.ContainsKey(operation.Subscribe.Request.ClientId):
                Open(operation.Subscribe.Request.Channel).Subscribe(operation.Subscribe);
                break;
            case RaftOperation.Types.Type.RemoveSubscription:
            case RaftOperation.Types.Type.CloseSubscription:
                Find(operation.End.Channel)?.End(operation.End.Inbox, operation.Type == RaftOperation.Types.Type.RemoveSubscription);
                break;
            case RaftOperation.Types.Type.SendAndAck:
                Find(operation.SentAndAcknowledged.Channel)?.Track(operation.SentAndAcknowledged);
                break;
            case RaftOperation.Types.Type.Connect:
                // A client may take the place of its crashed self, for which the log has no disconnect.
                Disconnect(operation.Connect.Request.ClientId);
                Connect(operation.Connect.Request);
                break;
            case RaftOperation.Types.Type.Disconnect:
                Disconnect(operation.Disconnect.Id);
                break;
            case RaftOperation.Types.Type.DeleteChannel:
                _channels.Remove(operation.Channel);
                break;
        }
    }

    private void Connect(ConnectRequest request) => _clients[request.ClientId] = new SourceClient
    {
        Id = request.ClientId,
        HeartbeatInbox = request.HeartbeatInbox,
        ConnId = request.ConnId.Memory,
        Protocol = request.Protocol,
        PingInterval = request.PingInterval,
        PingMaxOut = request.PingMaxOut,
    };

    private void Disconnect(string client)
    {
        if (!_clients.Remove(client))
        {
            return;
        }

        foreach (var channel in _channels.Values)
        {
            channel.EndAllOf(client);
        }
    }

    private ChannelHistory Open(string channel)
    {
        if (!_channels.TryGetValue(channel, out var history))
        {
            _channels.Add(channel, history = new ChannelHistory(_lastStored(channel)));
        }

        return history;
    }
}
