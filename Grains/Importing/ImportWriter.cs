using System.Text;
using Bayou.Grains.Backups;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Encryption;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Shared.Loading;
using Bayou.Import;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Replication;
using Bayou.Replication.Formation;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.Importing;

/// <summary>
/// Fills a new store with another server's data, as if this server had founded its cluster, stored everything, and taken a checkpoint. Nothing counts before
/// <see cref="Complete"/>, which is called once. Not for a store that was started.
/// </summary>
public sealed partial class ImportWriter
{
    /// <summary>Everything imported belongs to the term in which the cluster was founded.</summary>
    private const ulong Term = 1;

    private const ulong FoundingIndex = 1;

    private readonly ISiloStore _store;
    private readonly int _replicas;
    private readonly SessionEpoch _epoch;
    private readonly Func<ulong> _newSecret;
    private readonly ImportedRows _rows;
    private readonly ImportedSessions _sessions;
    private readonly MetadataStateMachine _metadata;
    private readonly SiloNumber _own;
    private readonly PayloadCipher? _cipher;
    private readonly List<GroupCheckpoint> _groups = [];
    private readonly List<ChannelSize> _sizes = [];

    /// <param name="store">An empty store.</param>
    /// <param name="cluster">This server's cluster settings. Other servers named in them join later, with empty directories.</param>
    /// <param name="replicas">Desired number of replicas per channel, provided that there are enough servers.</param>
    /// <param name="epoch">Epoch of the imported sessions; later sessions need a higher one.</param>
    /// <param name="newSecret">Draws the secret that keeps an ack inbox from being guessed.</param>
    /// <param name="idOf">Names a grain by its type and key, as that server does.</param>
    /// <param name="cipher">Encrypts payloads; null to store them as they are.</param>
    public ImportWriter(
        ISiloStore store, ClusterSettings cluster, int replicas, SessionEpoch epoch, Func<ulong> newSecret,
        Func<Type, string, GrainId> idOf, PayloadCipher? cipher = null)
    {
        _store = store;
        _replicas = replicas;
        _epoch = epoch;
        _newSecret = newSecret;
        _cipher = cipher;
        _rows = new ImportedRows(idOf);
        _sessions = new ImportedSessions(epoch, _rows);
        var formation = new ClusterFormation(new PeerIdentity(cluster.Name, store.Identity.Silo), peers: [], mayFound: true);
        var founding = (FormationStep.Found)formation.Decide();
        store.JoinCluster(founding.Cluster);
        _metadata = MetadataStateMachine.Found(founding.Founders, cluster.StreamingId);
        _own = _metadata.Silos.Find(store.Identity.Silo);
    }

    /// <summary>The channels and streams that were added.</summary>
    public IReadOnlyList<ChannelSize> Sizes => _sizes;

    /// <summary>Adds a client's session. Call it before adding the client's subscriptions.</summary>
    public void AddClient(SourceClient client) => _sessions.Add(client);

    /// <summary>Takes the names of all channels, so that a clash is refused before the first message is written.</summary>
    /// <exception cref="SourceException">Two names differ only in letter case.</exception>
    public void ReserveNames(IEnumerable<string> channels)
    {
        foreach (var name in channels)
        {
            Create(new CreateChannel { Name = name, Replicas = _replicas });
        }
    }

    /// <summary>Adds a channel with its messages and subscriptions.</summary>
    /// <param name="channel">The channel to read.</param>
    /// <param name="extent">The range of messages to import.</param>
    /// <param name="report">Called for data that cannot be read; subscribers will skip those messages.</param>
    /// <exception cref="SourceException">Another channel's name differs from this one's only in letter case.</exception>
    public void AddChannel(SourceChannel channel, ChannelExtent extent, Action<Damage> report)
    {
        var group = Create(new CreateChannel { Name = channel.Name, Replicas = _replicas });
        var machine = ChannelStateMachine.Restore(new ChannelState
        {
            Name = channel.Name,
            FirstSequence = extent.FirstSequence,
            LastSequence = extent.FirstSequence - 1,
            NextNumber = 1,
        }.ToByteArray());
        var index = Append(channel, extent, report, machine, group);
        foreach (var subscription in channel.Subscriptions)
        {
            machine.Apply(new ChannelCommand { CreateSubscription = ToRecord(channel.Name, subscription, machine, group) });
        }

        Keep(group, index, machine);
    }

    /// <summary>Makes the import durable.</summary>
    public void Complete()
    {
        foreach (var row in _sessions.ToRows())
        {
            _metadata.Apply(new MetadataCommand { PutRow = row });
        }

        if (_cipher is not null)
        {
            // A server that starts on this store needs the same key.
            var state = new EncryptionState { Fingerprint = _cipher.Fingerprint.ToArray(), Former = _cipher.WrapFormer() is [_, ..] former ? former : null };
            _metadata.Apply(new MetadataCommand { PutRow = _rows.Make(EncryptionGrain.StateName, typeof(EncryptionGrain), "0", state) });
        }

        Keep(GroupId.Metadata, new ReplicaId(_own), _metadata.Voters, FoundingIndex, _metadata.Save());
        var checkpoint = _store.BeginCheckpoint();
        foreach (var group in _groups)
        {
            checkpoint.Add(group);
        }

        checkpoint.Complete();
    }

    private GroupId Create(CreateChannel command)
    {
        var created = _metadata.Apply(new MetadataCommand { CreateChannel = command });
        return RestoreCheck.FindRefusal(command.Name, created) is { } refusal ? throw new SourceException(refusal) : created.Group;
    }

    private void Keep(GroupId group, ulong index, ChannelStateMachine machine)
    {
        var placement = _metadata.Find(group)!;
        _sizes.Add(ChannelSize.Of(machine.Name, placement.Stream, machine.Bytes));
        Keep(group, placement.On(_own)!.Value, placement.Founders, index, machine.Save());
    }

    private ulong Append(SourceChannel channel, ChannelExtent extent, Action<Damage> report, ChannelStateMachine machine, GroupId group)
    {
        _store.OpenLog(group).SkipTo(extent.FirstSequence);
        var places = ChannelSlot.AllOf(channel, report).SkipWhile(place => place.Message.Sequence < extent.FirstSequence);
        var (index, count) = (FoundingIndex, 0UL);
        foreach (var batch in ImportedBatches.Encode(places.Select(Count), Encoding.UTF8.GetByteCount(channel.Name), Term, _cipher))
        {
            machine.Apply(batch);
            _store.Import(group, batch, ++index);
        }

        return new LoadCount(count, machine.LastSequence).Judge(new LoadCount((ulong)extent.MessageCount, extent.LastSequence)) == LoadVerdict.Equal
            ? index
            : throw new SourceException($"The files of channel {channel.Name} have changed while they were read. Stop the server that writes them.");

        // The channel itself counts a placeholder as a message.
        ChannelSlot Count(ChannelSlot place)
        {
            count += place.IsMissing ? 0UL : 1;
            return place;
        }
    }

    private SubscriptionRecord ToRecord(string channel, SourceSubscription source, ChannelStateMachine machine, GroupId group)
    {
        var number = machine.NextNumber;
        var lastSent = Math.Min(source.LastSent, machine.LastSequence);
        var record = new SubscriptionRecord
        {
            Number = number,
            DurableName = source.DurableName,
            QueueGroup = source.QueueGroup,
            ClientId = source.Client,
            LastSent = lastSent,
            ReservedTo = lastSent,
            LastMember = source.LastMember is { } last ? ToRecord(last, number + 1) : null,
        };
        record.Pending.Add(source.Pending
            .Where(sequence => sequence >= machine.FirstSequence && sequence <= lastSent)
            .Select(sequence => new Channels.Log.Range { First = sequence, Last = sequence }));
        foreach (var member in source.Members)
        {
            var added = ToRecord(member, number + 1 + (ulong)record.Members.Count);
            record.Members.Add(added);
            _sessions.AddMember(channel, member, new AckInbox(new SubscriptionId(group, number), added.AckSecret));
        }

        return record;
    }

    private MemberRecord ToRecord(SourceMember member, ulong id) => new()
    {
        Id = id,
        ClientId = member.Client,
        SessionEpoch = _epoch.Value,
        Inbox = member.Inbox,
        AckSecret = _newSecret(),
        MaxInFlight = member.MaxInFlight,
        AckWaitSeconds = member.AckWaitSeconds,
    };

    private void Keep(GroupId group, ReplicaId replica, IReadOnlyList<ulong> founders, ulong index, byte[] machine)
    {
        var position = new ReplicaPosition
        {
            HardState = new HardState(Term, Vote: 0, Commit: index),
            AppliedIndex = index,
            AppliedTerm = Term,
            Membership = ConfState.OfVoters(founders),
        };
        _store.Append(new JournalWrite { Group = group, GroupCreated = true, HardState = position.ToStored() });
        _groups.Add(new GroupCheckpoint
        {
            Group = group,
            HardState = position.ToStored(),
            AppliedIndex = index,
            AppliedTerm = Term,
            State = position.Encode(replica, machine),
        });
    }
}
