using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>A request in the system account: the query of a page as JSON, and filters for the servers that should answer.</summary>
internal sealed partial class SystemQuery
{
    private const char TagSeparator = '\n';

    private readonly Dictionary<string, StringValues> _values;

    private SystemQuery(Dictionary<string, StringValues> values) => _values = values;

    public IQueryCollection Query => new QueryCollection(_values);

    /// <exception cref="JsonException">The body is not a JSON object.</exception>
    public static SystemQuery Parse(ReadOnlySpan<byte> body)
    {
        var values = new Dictionary<string, StringValues>(StringComparer.OrdinalIgnoreCase);
        if (!body.IsEmpty)
        {
            foreach (var (name, value) in JsonSerializer.Deserialize(body, QueryJson.Default.DictionaryStringJsonElement) ?? [])
            {
                Add(values, name, value);
            }
        }

        return new SystemQuery(values);
    }

    public SystemQuery With(string name, string value) => new(new Dictionary<string, StringValues>(_values, _values.Comparer) { [name] = value });

    /// <summary>Copies a parameter to the name that one page has for it over HTTP.</summary>
    public SystemQuery Rename(string name, string overHttp) => _values.TryGetValue(name, out var value) ? With(overHttp, value.ToString()) : this;

    /// <summary>Whether a server passes the request's filters.</summary>
    public bool Concerns(SystemServer server) =>
        IsPartOf("server_name", server.Name) && IsPartOf("host", server.Host) && IsPartOf("cluster", server.Cluster) && IsPartOf("domain", server.Domain)
        && _values.GetValueOrDefault("tags").ToString().Split(TagSeparator, StringSplitOptions.RemoveEmptyEntries)
            .All(tag => server.Tags?.Contains(tag, StringComparer.OrdinalIgnoreCase) == true);

    private bool IsPartOf(string filter, string? value) => !_values.TryGetValue(filter, out var wanted)
        || (_values.ContainsKey("exact_match") ? value == wanted : (value ?? "").Contains(wanted.ToString(), StringComparison.Ordinal));

    /// <summary>Adds a JSON property as a query parameter, translating the names and values that differ over HTTP.</summary>
    private static void Add(Dictionary<string, StringValues> values, string name, JsonElement value)
    {
        var text = value.ValueKind switch
        {
            JsonValueKind.True => "1",
            JsonValueKind.False or JsonValueKind.Null => "",
            JsonValueKind.Array => string.Join(TagSeparator, value.EnumerateArray()),
            JsonValueKind.Number when name == "state" => value.ToString() switch { "1" => "closed", "2" => "all", _ => "open" },
            _ => value.ToString(),
        };
        if (text.Length > 0)
        {
            var (key, shown) = name switch
            {
                "subscriptions" => ("subs", text),
                "subscriptions_detail" => ("subs", "detail"),
                "account" => ("acc", text),
                "include_unused" => ("unused", text),
                "leader_only" or "stream_leader_only" => (name.Replace('_', '-'), text),
                _ => (name, text),
            };
            values[key] = shown;
        }
    }

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
    [JsonSerializable(typeof(Dictionary<string, JsonElement>))]
    private sealed partial class QueryJson : JsonSerializerContext;
}
