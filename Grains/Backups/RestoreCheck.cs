using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Backups;

/// <summary>
/// Checks one sound backup for the server that is to get it: its version, its keys, the names and subjects of its streams, and what their limits will remove.
/// <c>--verify</c> and a restore into a new store share it. Its reader passes the head, and then each channel's creation, messages and state.
/// </summary>
public sealed class RestoreCheck(RestoreTarget target) : IDisposable
{
    internal const string NewerVersion = "The backup was made by a newer version of Bayou, and needs one to be restored.";

    private readonly MetadataStateMachine _metadata = MetadataStateMachine.Found([new PeerIdentity("check", Guid.Empty)], streamingId: "");
    private readonly List<string> _refusals = [];
    private readonly List<BackupRemark> _remarks = [];
    private readonly List<string> _notes = [];
    private readonly List<string> _closedCopies = [];
    private readonly List<ChannelSize> _sizes = [];
    private PayloadCipher? _cipher;
    private bool _checksPayloads;
    private byte[] _plain = [];
    private string _keys = "";
    private Channel? _channel;

    /// <summary>Sentences about what would stop a restore.</summary>
    public IReadOnlyList<string> Refusals => _refusals;

    /// <summary>Sentences about messages that would come back, but could not be read.</summary>
    public IReadOnlyList<BackupRemark> Remarks => _remarks;

    /// <summary>Sentences about what limits would remove, and about what could not be checked.</summary>
    public IReadOnlyList<string> Notes => [.. _notes, .. _closedCopies];

    /// <summary>Those of them that name the copies of a live migration, which come back closed.</summary>
    public IReadOnlyList<string> ClosedCopies => _closedCopies;

    public IReadOnlyList<ChannelSize> Sizes => _sizes;

    /// <summary>Whether this program can read the backup at all.</summary>
    public bool KnowsFormat { get; private set; } = true;

    /// <summary>Names all that <see cref="Inspect"/> depends on beside its batches, so that a result can serve for another generation.</summary>
    internal string Conditions => FormattableString.Invariant($"{_keys} {_channel!.ExpiredBefore}");

    public void Dispose() => _cipher?.Dispose();

    /// <summary>Says that the server has another id of its streaming cluster than a backup; null if it has the same, or is not known.</summary>
    public string? FindOtherId(string clusterId) => target.Streaming is { ClusterId: var id } && id != clusterId
        ? $"The server's cluster id would be \"{id}\", and that of the backup is \"{clusterId}\": configure the same one (-cid)."
        : null;

    /// <summary>Says why the metadata have not created a channel of a new store; null if they have.</summary>
    internal static string? FindRefusal(string channel, MetadataResult created) => created is { Error: null, StreamOutcome: StreamOutcome.Done }
        ? null
        : $"The {new ChannelName(channel).Described} cannot be created: {created.Error ?? $"{created.StreamOutcome} {created.Stream}"}.";

    internal void Begin(BackupHead head)
    {
        if (head.Level > StorageOptions.NewestLevel)
        {
            KnowsFormat = false;
            _refusals.Add(NewerVersion);
            return;
        }

        if (FindOtherId(BackupReader.ClusterIdOf(head)) is { } otherId)
        {
            _refusals.Add(otherId);
        }

        _cipher = target.CreateCipher?.Invoke();
        if (target.CreateCipher is null && !head.KeyFingerprint.IsEmpty)
        {
            _notes.Add("The messages are encrypted, and were checked without a key. Add --config to have them decrypted.");
        }
        else if (BackupKeys.Open(head, _cipher) is { } refusal)
        {
            _refusals.Add(refusal);
        }
        else
        {
            // A cluster forgets none of its former keys, so their number tells the sets apart.
            (_checksPayloads, _keys) = (true, FormattableString.Invariant($"{head.KeyFingerprint.ToBase64()} {head.FormerKeys.Count}"));
        }
    }

    internal void BeginChannel(CreateChannel creation)
    {
        var stream = creation.Stream is null ? null : StreamCodec.ToSettings(creation.Stream, creation.Name, creation.Replicas);
        if (FindRefusal(creation.Name, _metadata.Apply(new MetadataCommand { CreateChannel = creation })) is { } refusal)
        {
            _refusals.Add(refusal);
        }

        if (stream?.Phase == StreamPhase.Migrating)
        {
            _closedCopies.Add($"The stream {stream.Name} was still being copied from another server. It stays closed until \"bayou mirror finish\".");
        }

        var limits = LimitsOf(creation.Name, stream);
        var expiredBefore = limits?.MaxAge > TimeSpan.Zero ? UnixTime.Add(UnixTime.ToNanoseconds(target.Now), -limits.MaxAge) : long.MinValue;
        _channel = new Channel(creation.Name, stream, limits, expiredBefore);
    }

    /// <summary>Looks at sound batches of the channel. The result counts once it is passed to <see cref="Add"/>.</summary>
    internal MessageFindings Inspect(ReadOnlyMemory<byte> batches)
    {
        var (lastExpired, unreadable) = (0UL, (SequenceSet?)null);
        if (!_checksPayloads && _channel!.ExpiredBefore == long.MinValue)
        {
            return default;
        }

        foreach (var batch in StoredBatches.In(batches))
        {
            lastExpired = batch.Timestamp < _channel!.ExpiredBefore ? batch.LastSequence : lastExpired;
            foreach (var record in batch)
            {
                if (_checksPayloads && record.IsEncrypted && !record.IsSkipped && !CanDecrypt(record.Payload))
                {
                    (unreadable ??= new SequenceSet()).Add(record.Sequence, record.Sequence);
                }
            }
        }

        return new MessageFindings(lastExpired, unreadable);
    }

    internal void Add(MessageFindings found)
    {
        _channel!.LastExpired = Math.Max(_channel.LastExpired, found.LastExpired);
        foreach (var (first, last) in found.Unreadable?.Ranges() ?? [])
        {
            _channel.Unreadable.Add(first, last);
        }
    }

    internal void EndChannel(ChannelStateMachine state)
    {
        var channel = _channel!;
        _sizes.Add(ChannelSize.Of(channel.Name, channel.Stream, state.Bytes));

        // A backup also has messages that were removed, and those do not count.
        if (channel.Unreadable.Ranges().Aggregate(0UL, (count, run) => count + state.CountMessages(run.First, run.Last)) is > 0 and var unreadable)
        {
            _remarks.Add(BackupRemarks.Unreadable(channel.Name, unreadable));
        }

        if (channel.Limits is not { } limits)
        {
            return;
        }

        var described = new ChannelName(channel.Name).Described;
        var surplus = limits.MaxMessages > 0 ? state.MessageCount - limits.MaxMessages : 0;
        if (Math.Max(surplus, (long)state.CountMessages(1, channel.LastExpired)) is > 0 and var removed)
        {
            _notes.Add($"The limits of {described} remove {removed} of its {state.MessageCount} messages when a server starts with it.");
        }

        if (limits.MaxBytes > 0 && state.Bytes > (ulong)limits.MaxBytes && state.MessageCount > 1)
        {
            _notes.Add($"The {described} takes {state.Bytes} bytes, so its max_bytes of {limits.MaxBytes} removes the oldest when a server starts with it.");
        }
    }

    /// <summary>The limits that remove a channel's oldest messages. With TTLs the age limit spares some messages, so it is left out.</summary>
    private ChannelLimits? LimitsOf(string channel, StreamSettings? stream)
    {
        if (stream is null)
        {
            // The first backups with streams have no settings of them.
            return target.Streaming is null || StreamChannels.IsStream(channel) ? null : ChannelLimitsResolver.Resolve(target.Streaming, channel);
        }

        return new ChannelLimits
        {
            MaxMessages = stream.DiscardsNew ? 0 : stream.MaxMessages,
            MaxBytes = stream.DiscardsNew ? 0 : stream.MaxBytes,
            MaxAge = stream.AllowsTtl ? TimeSpan.Zero : stream.MaxAge,
        };
    }

    private bool CanDecrypt(ReadOnlySpan<byte> payload)
    {
        if (_cipher is null || payload.Length < PayloadCipher.OverheadBytes)
        {
            return false;
        }

        if (!target.DecryptsAll && _cipher.IsUnderKey(payload))
        {
            return true;
        }

        if (_plain.Length < payload.Length)
        {
            _plain = new byte[payload.Length];
        }

        return _cipher.TryDecrypt(payload, _plain.AsSpan(0, payload.Length - PayloadCipher.OverheadBytes));
    }

    /// <summary>The channel that is being read. Times are Unix nanoseconds.</summary>
    private sealed record Channel(string Name, StreamSettings? Stream, ChannelLimits? Limits, long ExpiredBefore)
    {
        public ulong LastExpired { get; set; }

        public SequenceSet Unreadable { get; } = new();
    }
}

/// <summary>The result of a look at some messages of a backup.</summary>
/// <param name="LastExpired">The last sequence that is older than the channel's age limit; 0 for none.</param>
/// <param name="Unreadable">The sequences that cannot be decrypted; null for none.</param>
public readonly record struct MessageFindings(ulong LastExpired, SequenceSet? Unreadable);
