using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// The list of a cluster's streams, in parts, so that a change sends and stores only one of them. Parts are compared by their digests and not by versions,
/// which would go back when a cluster is restored from a backup.
/// </summary>
internal sealed class Listing
{
    public const int PartCount = 32;

    public Listing(IEnumerable<DirectoryEntry> entries)
    {
        var parts = entries.OrderBy(static entry => entry.Key, StringComparer.Ordinal)
            .ToLookup(static entry => (int)(DigestOf(Encoding.UTF8.GetBytes(entry.Key)) % PartCount));
        Parts = [.. Enumerable.Range(0, PartCount).Select(part => parts.Contains(part) ? DirectoryJson.Write(parts[part].ToArray()) : [])];
        Digests = [.. Parts.Select(DigestOf)];
    }

    public byte[][] Parts { get; }

    public ulong[] Digests { get; }

    public static ulong DigestOf(byte[] content) => content.Length == 0 ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(content));

    /// <exception cref="IOException">The content is no list of streams.</exception>
    public static DirectoryEntry[] Read(byte[] content) =>
        (content.Length == 0 ? [] : DirectoryJson.Read<DirectoryEntry[]>(content)) is var entries
        && Array.TrueForAll(entries, static entry => entry is { Key.Length: > 0, Home.Length: > 0 } && entry.Subjects.All(IsSubject))
            ? entries
            : throw new IOException("a list of streams has an entry that is not valid");

    /// <summary>Returns the parts whose digests differ from the reader's.</summary>
    public Dictionary<int, byte[]> Without(ulong[] digests) =>
        Enumerable.Range(0, PartCount).Where(part => Digests[part] != digests.ElementAtOrDefault(part)).ToDictionary(static part => part, part => Parts[part]);

    private static bool IsSubject(string? subject) => subject is not null && SubjectNames.IsSubject(subject);
}

/// <summary>Asks a cluster for the parts of its list that differ.</summary>
/// <param name="Digests">The digests of the parts that the caller has.</param>
/// <param name="IsExact">Whether the answer must show a change that was made a moment ago.</param>
internal sealed record ListQuestion(ulong[] Digests, bool IsExact);

/// <summary>A client's request on its way to another cluster.</summary>
internal sealed record ForwardedRequest(
    string Account, string Subject, byte[] Body, RequestInfo? Client, int Hops, bool IsAudited, WriteRights? Rights = null);

/// <summary>Asks a cluster to describe some of its streams.</summary>
internal sealed record DescribeQuestion(string Account, string[] Names);

/// <summary>The JSON that clusters exchange. Unknown fields are ignored, since clusters are upgraded one by one.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(DirectoryEntry[]))]
[JsonSerializable(typeof(ListQuestion))]
[JsonSerializable(typeof(Dictionary<int, byte[]>))]
[JsonSerializable(typeof(NameClaim))]
[JsonSerializable(typeof(ClaimVerdict))]
[JsonSerializable(typeof(ForwardedRequest))]
[JsonSerializable(typeof(DescribeQuestion))]
[JsonSerializable(typeof(JsonElement?[]))]
[JsonSerializable(typeof(JsonNode))]
[JsonSerializable(typeof(AccountUsage[]))]
internal sealed partial class DirectoryJson : JsonSerializerContext
{
    public static byte[] Write<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, TypeOf<T>());

    /// <exception cref="IOException">The JSON is of another kind.</exception>
    public static T Read<T>(byte[] json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, TypeOf<T>()) ?? throw new JsonException("null");
        }
        catch (JsonException exception)
        {
            throw new IOException("another cluster has sent what cannot be read", exception);
        }
    }

    private static JsonTypeInfo<T> TypeOf<T>() => (JsonTypeInfo<T>)Default.GetTypeInfo(typeof(T))!;
}
