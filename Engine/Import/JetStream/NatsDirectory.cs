using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>
/// Reads the directory of one nats-server, of versions 2.9 to 2.15.
/// <code>
///   ACCOUNT/streams/STREAM/meta.inf             settings; beside it their checksum, and the key of an encrypted stream
///   ACCOUNT/streams/STREAM/msgs/N.blk           messages
///   ACCOUNT/streams/STREAM/obs/CONSUMER/        settings, and progress in o.dat
///   SYSTEM_ACCOUNT/_js_/GROUP/                  Raft logs, in a cluster
/// </code>
/// </summary>
/// <param name="files">The directory.</param>
/// <param name="secrets">The keys with which it may be encrypted.</param>
/// <param name="report">Takes what cannot be read.</param>
public sealed class NatsDirectory(IStoreFiles files, IReadOnlyList<string> secrets, Action<Damage> report)
{
    internal const string MetaGroup = "_meta_";

    private const string ProgressFile = "o.dat";

    private readonly NatsFolder _root = new(files);
    private readonly Dictionary<string, NatsFolder> _streams = new(StringComparer.Ordinal);
    private bool? _opensSome;

    public string Name => files.Name;

    /// <summary>The id by which the cluster's assignments name the server; null if it is not known, since no file has it.</summary>
    public string? Id { get; init; }

    /// <summary>The accounts with a slash in their names. Each part is a folder, so no listing tells them from a copy that an operator has left.</summary>
    public IReadOnlyList<string> NestedAccounts { get; init; } = [];

    /// <summary>The system account that the configuration names; null if it names none.</summary>
    public string? SystemAccount { get; init; }

    /// <summary>Whether the server was part of a cluster. Its folders then do not say which streams exist, and may lag behind.</summary>
    public bool IsOfCluster => Groups is not null;

    /// <summary>The account and name of each stream that has a folder. A leading dot marks one that was being deleted.</summary>
    internal IEnumerable<(string Account, string Stream)> StreamNames =>
        Accounts.SelectMany(account => StreamsOf(account).Folders.Where(static name => !name.StartsWith('.')).Select(name => (account, name)));

    /// <summary>The folder of the Raft groups; null for a server alone.</summary>
    /// <exception cref="SourceException">There are several, and it is not known which one nats-server has used last.</exception>
    internal NatsFolder? Groups => field ??= FindGroups();

    private IEnumerable<string> Accounts => _root.Folders.Concat(NestedAccounts);

    /// <summary>Reads the streams of a server alone. Their blocks are only looked at as far as it takes to know which messages there are.</summary>
    /// <exception cref="SourceException">The keys do not fit, or a format is not known.</exception>
    public IEnumerable<NatsStream> ReadStreams()
    {
        foreach (var (account, name) in StreamNames)
        {
            if (OpenStream(account, name) is { } found)
            {
                found.Messages.Settle(found.Description.Config);
                var folder = found.Folder.Open("obs");
                var consumers = folder.Folders.Select(consumer => ReadConsumer(folder, account, name, consumer)).OfType<NatsConsumer>().ToList();
                yield return new NatsStream(account, name, found.Description, found.Messages, consumers) { IsEncrypted = found.Description.Key is not null };
            }
        }
    }

    /// <summary>Opens the folder of a stream; null if there is none that can be read.</summary>
    internal StreamFolder? OpenStream(string account, string name)
    {
        var (folder, keys) = (StreamsOf(account).Open(name), KeysOf(account));
        try
        {
            if (folder.Has(Description.File) && folder.LengthOf(Description.File) > 0)
            {
                RequireKey(folder, keys, name);
            }

            if (Description.Read(folder, keys, name) is not { } description)
            {
                return BlockFile.AllIn(folder.Open("msgs"), name, keys).TrueForAll(static block => block.Length == 0)
                    ? null
                    : throw new InvalidDataException("it is missing, and the stream has messages");
            }

            if (description.Config.Text("name") != name)
            {
                throw new InvalidDataException("it describes another stream than its folder names");
            }

            if (!Description.IsIntact(folder, name))
            {
                report(folder.DamageIn(Description.File, "its checksum is wrong, so the settings may be"));
            }

            return new StreamFolder(folder, description, new StreamMessages(folder, name, keys, description));
        }
        catch (InvalidDataException exception)
        {
            report(folder.DamageIn(Description.File, $"{exception.Message}; the stream is left out"));
            return null;
        }
    }

    /// <summary>The folder of a stream, if one of its blocks has content. Needs no key.</summary>
    internal NatsFolder? FindFilledFolder(string account, string name) =>
        StreamsOf(account).Open(name) is var folder && BlockFile.AllIn(folder.Open("msgs"), name, KeysOf(account)).Exists(static block => block.Length > 0)
            ? folder
            : null;

    /// <summary>Reads a consumer in the folder <c>obs</c> of its stream; null if there is none that can be read.</summary>
    internal NatsConsumer? ReadConsumer(NatsFolder consumers, string account, string stream, string name)
    {
        var folder = consumers.Open(name);
        try
        {
            // A cluster has the settings in the log of its metadata.
            if (folder.Has(Description.File) && folder.LengthOf(Description.File) == 0 && folder.LengthOf(ProgressFile) > 0 && !IsOfCluster)
            {
                throw new InvalidDataException("it is empty");
            }

            return Description.Read(folder, KeysOf(account), $"{stream}.{name}") is { } description
                ? new NatsConsumer(name, description, ReadProgress(folder, description.Key))
                : null;
        }
        catch (Exception exception) when (exception is InvalidDataException or SourceException)
        {
            // The keys have opened its stream. nats-server can lose a consumer when its cipher changes, and leaves the folder with a former key.
            report(folder.DamageIn(Description.File, $"{exception.Message.TrimEnd('.')}; the consumer is left out"));
            return null;
        }
    }

    internal StoreKeys KeysOf(string owner) => new(secrets, owner);

    /// <summary>Tells a damaged key file from a wrong key, which opens that of no stream.</summary>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    /// <exception cref="SourceException">The keys are wrong.</exception>
    internal void RequireKey(NatsFolder folder, StoreKeys keys, string context)
    {
        if (folder.Read(Description.KeyFile) is { } file && keys.Open(file, context) is null)
        {
            throw (_opensSome ??= StreamNames.Any(Opens))
                ? new InvalidDataException("the keys open other streams, but not its key file, which is damaged or needs a prev_key")
                : keys.Refuse(folder.Path);
        }

        bool Opens((string Account, string Name) stream) =>
            StreamsOf(stream.Account).Open(stream.Name).Read(Description.KeyFile) is { } other && KeysOf(stream.Account).Open(other, stream.Name) is not null;
    }

    /// <summary>nats-server begins a new log when its system account changes, and leaves the former one behind.</summary>
    private NatsFolder? FindGroups()
    {
        var owners = Accounts.Where(account => GroupsOf(account).Has(MetaGroup)).ToList();
        return owners switch
        {
            [] => null,
            [var only] => GroupsOf(only),
            _ when SystemAccount is { } named && owners.Contains(named) => GroupsOf(named),
            _ => throw new SourceException(
                $"{Name} has the metadata of a cluster under several accounts: {string.Join(", ", owners)}. Name the present one in system_account, or move "
                    + "the folder _js_ of the others out of the way."),
        };

        NatsFolder GroupsOf(string account) => FolderOf(account).Open("_js_");
    }

    private ConsumerFile? ReadProgress(NatsFolder folder, FileKey? key)
    {
        try
        {
            return folder.Read(ProgressFile) is { Length: > 0 } file
                ? ConsumerFile.Read(key is null ? file : key.Cipher.Open(file) ?? throw new InvalidDataException("its key does not open it"))
                : null;
        }
        catch (InvalidDataException exception)
        {
            report(folder.DamageIn(ProgressFile, $"{exception.Message}; the consumer begins where its settings say"));
            return null;
        }
    }

    private NatsFolder StreamsOf(string account) =>
        _streams.TryGetValue(account, out var known) ? known : _streams[account] = FolderOf(account).Open("streams");

    private NatsFolder FolderOf(string account) =>
        account.Split('/', StringSplitOptions.RemoveEmptyEntries).Aggregate(_root, static (folder, name) => folder.Open(name));
}

internal sealed record StreamFolder(NatsFolder Folder, Description Description, StreamMessages Messages);
