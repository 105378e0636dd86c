using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>The settings of a stream or a consumer, in the JSON of JetStream's API, and its creation time.</summary>
public sealed class Description
{
    internal const string File = "meta.inf";

    private const string CreatedField = "Created";
    internal const string KeyFile = "meta.key";
    private const string SumFile = "meta.sum";

    internal Description(JsonElement config, DateTimeOffset created) =>
        (Config, Created) = (config.ValueKind == JsonValueKind.Object ? config : throw new InvalidDataException("its settings are missing"), created);

    public JsonElement Config { get; }

    public DateTimeOffset Created { get; }

    /// <summary>The creation time as nats-server wrote it, with every nanosecond.</summary>
    public string CreatedText { get; internal init; } = "";

    /// <summary>The level of the API that the settings need; null if a version before 2.11 has written them.</summary>
    public int? RequiredLevel => int.TryParse(Config.Field("metadata").Text("_nats.req.level"), CultureInfo.InvariantCulture, out var level) ? level : null;

    /// <summary>The key of the folder's other files; null if they are not encrypted.</summary>
    internal FileKey? Key { get; private init; }

    /// <summary>Reads the description in a folder; null if there is none, as in one that a kill has left half made or half deleted.</summary>
    /// <param name="folder">The folder of a stream or a consumer.</param>
    /// <param name="keys">The keys of the account.</param>
    /// <param name="context">The name from which the folder's key is derived.</param>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    /// <exception cref="SourceException">The keys do not open it.</exception>
    internal static Description? Read(NatsFolder folder, StoreKeys keys, string context)
    {
        if (folder.Read(File) is not { Length: > 0 } file)
        {
            return null;
        }

        var key = folder.Read(KeyFile) is { } keyFile ? keys.Open(keyFile, context) ?? throw keys.Refuse(folder.Path) : null;
        var whole = Json.Parse(key is null ? file : key.Cipher.Open(file) ?? throw new InvalidDataException("its key does not open it"));
        var config = JsonObject.Create(whole)!;

        // The file has these two beside the settings, which have a name in lower case.
        config.Remove(CreatedField);
        config.Remove("Name");
        return new Description(JsonElement.Parse(config.ToJsonString()), whole.Time(CreatedField)) { Key = key, CreatedText = whole.Text(CreatedField) };
    }

    /// <summary>Whether the description of a stream has the checksum that stands beside it.</summary>
    internal static bool IsIntact(NatsFolder folder, string stream) =>
        Convert.ToHexStringLower(BitConverter.GetBytes(new HighwayHash(stream).Compute(folder.Read(File))))
            == Encoding.ASCII.GetString(folder.Read(SumFile) ?? []);
}

/// <summary>Reads nats-server's JSON, which leaves out fields without a value. One that is missing or of another type has its default.</summary>
internal static class Json
{
    /// <summary>Parses an object or a list whose texts are all valid, so that no later read of it fails.</summary>
    /// <exception cref="InvalidDataException">The bytes are no such JSON.</exception>
    public static JsonElement Parse(ReadOnlySpan<byte> bytes, JsonValueKind kind = JsonValueKind.Object)
    {
        try
        {
            for (var reader = new Utf8JsonReader(bytes); reader.Read();)
            {
                _ = reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName ? reader.GetString() : null;
            }

            var value = JsonElement.Parse(bytes, new JsonDocumentOptions { AllowDuplicateProperties = false });
            return value.ValueKind == kind || (kind, value.ValueKind) is (JsonValueKind.Array, JsonValueKind.Null) ? value : throw new JsonException();
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            throw new InvalidDataException("its JSON is damaged", exception);
        }
    }

    public static JsonElement Field(this JsonElement owner, string name) =>
        owner.ValueKind == JsonValueKind.Object && owner.TryGetProperty(name, out var value) ? value : default;

    public static string Text(this JsonElement owner, string name) => owner.Field(name) is { ValueKind: JsonValueKind.String } text ? text.GetString()! : "";

    /// <summary>Reads a number; 0 also for a negative one, which stands for no limit.</summary>
    public static long Number(this JsonElement owner, string name) =>
        owner.Field(name) is { ValueKind: JsonValueKind.Number } value && value.TryGetInt64(out var number) ? Math.Max(0, number) : 0;

    public static bool Flag(this JsonElement owner, string name) => owner.Field(name).ValueKind == JsonValueKind.True;

    public static DateTimeOffset Time(this JsonElement owner, string name) =>
        owner.Field(name) is { ValueKind: JsonValueKind.String } text && text.TryGetDateTimeOffset(out var time) ? time : default;

    public static IEnumerable<JsonElement> Items(this JsonElement list) => list.ValueKind == JsonValueKind.Array ? list.EnumerateArray() : [];
}
