using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Administration;

/// <summary>
/// Object stores as JetStream clients write them. In the stream <c>OBJ_files</c>, an object's description is under <c>$O.files.M.</c> plus its name in Base64,
/// and its content is in messages under <c>$O.files.C.</c> plus the id from the description.
/// </summary>
public sealed partial class ObjectAdministration(IGrainFactory grains, TimeProvider time, PayloadCipher? cipher = null) : IObjectAdministration
{
    private readonly BucketStreams _streams = new(grains, time, "OBJ_", static _ => true);
    private readonly RecordEncryption _encryption = RecordEncryption.OfPayloads(cipher);

    public Task<StatsPage<BucketSummary>> ListAsync(int offset, int limit) =>
        _streams.ListAsync(offset, limit, stream => $"{PrefixOf(stream, 'M')}{ChannelPattern.All}");

    public async Task<EntryPage<StoredObject>?> ReadAsync(string store, string? after, int limit) =>
        await _streams.FindAsync(store) is { } stream
            ? await _streams.ReadNewestAsync(stream, PrefixOf(stream, 'M'), ChannelPattern.All, after, limit, Show)
            : null;

    public Task<ObjectContent?> OpenAsync(string store, string name) => OpenAsync(store, name, isLinked: false);

    /// <summary>Opens an object, following at most one link.</summary>
    private async Task<ObjectContent?> OpenAsync(string store, string name, bool isLinked)
    {
        if (await _streams.FindAsync(store) is not { } stream
            || await _streams.ReadAsync(stream, new MessageQuery(0, PrefixOf(stream, 'M') + Encode(name))) is not { } message
            || Describe(message) is not { Deleted: false, Size: >= 0 } found)
        {
            return null;
        }

        return found.Options?.Link is not { } link ? new ObjectContent(found.Size, (target, cancellation) => CopyAsync(stream, found, target, cancellation))
            : isLinked || link.Name is null ? null
            : await OpenAsync(ChannelKey.Parse(store).Beside(link.Bucket).ToString(), link.Name, isLinked: true);
    }

    /// <summary>Encodes an object's name as in subjects: URL-safe Base64 with padding.</summary>
    private static string Encode(string name) => Convert.ToBase64String(Encoding.UTF8.GetBytes(name)).Replace('+', '-').Replace('/', '_');

    private string PrefixOf(StreamSettings stream, char part) => $"$O.{_streams.NameIn(stream)}.{part}.";

    private StoredObject? Show(StoredMessage message)
    {
        if (Describe(message) is not { } found)
        {
            return null;
        }

        var link = found.Options?.Link is { } target ? $"{target.Bucket}/{target.Name}" : null;
        return new StoredObject(found.Name, found.Size, UnixTime.FromNanoseconds(message.Timestamp), found.Deleted, link);
    }

    /// <summary>Parses an object's description; null if the message is not one, or cannot be decrypted.</summary>
    private Description? Describe(StoredMessage message)
    {
        try
        {
            return _encryption.TryOpenPayload(message.Payload, message.IsEncrypted, out var payload)
                ? JsonSerializer.Deserialize(payload, DescriptionJson.Default.Description)
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private async Task CopyAsync(StreamSettings stream, Description found, Stream target, CancellationToken cancellation)
    {
        using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var subject = PrefixOf(stream, 'C') + found.Nuid;
        var (left, next) = (found.Size, 1ul);
        while (left > 0)
        {
            var chunk = await _streams.ReadAsync(stream, new MessageQuery(next, subject)) ?? throw new IOException($"{left} bytes of the object are missing.");
            if (!_encryption.TryOpenPayload(chunk.Payload, chunk.IsEncrypted, out var payload))
            {
                throw new IOException("The object is encrypted with a key that this server does not have.");
            }

            digest.AppendData(payload);
            (left, next) = (left - payload.Length, chunk.Sequence + 1);
            if (left < 0 || (left == 0 && found.Digest?.TrimEnd('=') is { } expected && expected != Write(digest)))
            {
                throw new IOException("The object is not as it was stored.");
            }

            await target.WriteAsync(payload.ToArray(), cancellation);
        }
    }

    private static string Write(IncrementalHash digest) => $"SHA-256={Base64Url.EncodeToString(digest.GetCurrentHash())}";

    private sealed record Description(
        string Name, string? Nuid = null, long Size = 0, string? Digest = null, bool Deleted = false, DescriptionOptions? Options = null);

    private sealed record DescriptionOptions(ObjectLink? Link = null);

    private sealed record ObjectLink(string Bucket, string? Name = null);

    [JsonSourceGenerationOptions(
        JsonSerializerDefaults.Web,
        GenerationMode = JsonSourceGenerationMode.Metadata,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(Description))]
    private sealed partial class DescriptionJson : JsonSerializerContext;
}
