using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Grains.Importing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Hosting.Stores;
using Bayou.Import.JetStream;
using Bayou.Records.Encryption;

namespace Bayou.Hosting.Takeover;

/// <summary>The streams that a takeover will write, with the settings that they get. Each is listed for the operator as it is added.</summary>
/// <param name="isEncrypting">Whether the new store has a key.</param>
/// <param name="domain">The server's JetStream domain.</param>
/// <param name="lenders">The names of the other servers whose files are read, and which join afterwards.</param>
/// <param name="log">Takes the list.</param>
/// <param name="refuse">Takes what cannot be taken over.</param>
internal sealed class TakeoverPlan(bool isEncrypting, string? domain, IReadOnlyList<string> lenders, TakeoverLog log, Action<string> refuse)
{
    /// <summary>Bytes that a message takes here beyond its size in nats-server: it keeps its time, and so gets a batch of its own.</summary>
    private const int MessageOverheadBytes = 80;

    private const int StreamOverheadBytes = 16 * 1024;
    private const int StoreOverheadBytes = 16 << 20;

    private readonly List<ImportedStream> _streams = [];
    private readonly Dictionary<(string Account, string Folded), string> _names = [];

    /// <summary>Whether the streams of other regions go into other stores.</summary>
    public bool IsOneRegion { get; init; }

    public IReadOnlyList<ImportedStream> Streams => _streams;

    public long MessageCount => _streams.Sum(static stream => stream.Source.Messages?.Count ?? 0);

    public long Bytes => _streams.Sum(static stream => stream.Source.Messages?.Bytes ?? 0);

    /// <summary>About the room that the new store takes.</summary>
    public long NeededBytes => _streams.Sum(NeededBytesOf) + StoreOverheadBytes;

    /// <summary>About the room for the streams that a lender is sure to get. Where the others go is decided later, by the load of the servers.</summary>
    public long NeededBytesAt(string lender) =>
        _streams.Where(stream => stream.Home == lender || stream.Settings.Replicas > lenders.Count).Sum(NeededBytesOf) + StoreOverheadBytes;

    public void Add(NatsStream stream)
    {
        var notes = new List<string>();
        try
        {
            var settings = ImportedSettings.Of(stream, notes.Add);
            var folded = (stream.Account, stream.Name.ToUpperInvariant());
            if (!_names.TryAdd(folded, stream.Name))
            {
                throw new InvalidDataException($"its name differs only in letter case from {_names[folded]}");
            }

            // Until a copy in another region has made a new consumer, nothing would keep its messages.
            if (IsOneRegion && ImportedSettings.IsKeptForCopies(stream, domain))
            {
                throw new InvalidDataException("it keeps messages for a mirror or source, which may be in another region. Give it limits retention first");
            }

            var consumers = stream.Consumers.Select(consumer => Convert(consumer, stream, settings)).OfType<ImportedConsumer>().ToList();
            notes.AddRange(consumers.Where(static consumer => consumer.Progress is null)
                .Select(static consumer => $"consumer {consumer.Settings.Name} begins where its settings say, since no file has its progress"));
            if (isEncrypting && settings.MaxBytes > 0)
            {
                notes.Add($"each encrypted message counts at least {PayloadCipher.OverheadBytes} bytes more against max_bytes");
            }

            _streams.Add(new ImportedStream(stream, settings, consumers)
            {
                Home = stream.Peers is [var only] ? lenders.FirstOrDefault(server => ImportedSettings.IdOf(server) == only) : null,
                Identity = ImportedSettings.IdentityOf(stream),
                MayHaveOriginsElsewhere = IsOneRegion,
                Copiers = stream.Consumers.ToLookup(CopierOf, static consumer => consumer.Progress, StringComparer.Ordinal),
            });
            (stream.Messages is null ? log.Warn : (Action<string>)log.Tell)($"Stream {stream}: {Describe(stream)}, consumers: {consumers.Count}");
            notes.ForEach(note => log.Warn($"Stream {stream}: {note}"));
        }
        catch (InvalidDataException exception)
        {
            refuse($"stream {stream} cannot be taken over: {exception.Message}");
        }

        string CopierOf(NatsConsumer consumer) =>
            ImportedSettings.FindCopier(consumer, stream.Account, domain) is var (name, filters) ? ImportedStream.CopierKey(name, filters) : "";
    }

    private static string Describe(NatsStream stream) => stream.Messages is not { } messages ? "created empty, since no file has its messages"
        : $"{messages.Count} messages up to sequence {messages.LastSequence}, {NewStore.SizeOf(messages.Bytes)}"
            + (stream.Server.Length > 0 ? $", from {stream.Server}" : "");

    /// <summary>A tenth is for ids and indexes.</summary>
    private long NeededBytesOf(ImportedStream stream) => StreamOverheadBytes + (stream.Source.Messages is not { } messages ? 0
        : (messages.Bytes * 11 / 10) + (messages.Count * (MessageOverheadBytes + (isEncrypting ? 2 * PayloadCipher.OverheadBytes : 0))));

    private ImportedConsumer? Convert(NatsConsumer consumer, NatsStream stream, StreamSettings owner)
    {
        try
        {
            return ImportedSettings.Of(consumer, owner, domain) is { } settings ? new ImportedConsumer(settings, consumer.Progress) : null;
        }
        catch (InvalidDataException exception)
        {
            refuse($"consumer {consumer.Name} of stream {stream} cannot be taken over: {exception.Message}");
            return null;
        }
    }
}
