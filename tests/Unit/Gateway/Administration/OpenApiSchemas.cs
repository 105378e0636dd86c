using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Xml.Linq;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Makes the schemas of <c>openapi.json</c> from the types as the server serializes them. Their documentation comments are the descriptions.</summary>
internal sealed class OpenApiSchemas
{
    /// <summary>The server's format, but by reflection, since the code that writes answers has no list of their properties.</summary>
    public static readonly JsonSerializerOptions Json = new(AnswerJson.Default.Options)
    {
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    private static readonly ILookup<string, XElement> Comments = new[] { typeof(Report).Assembly, typeof(AdminResult).Assembly }
        .SelectMany(static assembly => XDocument.Load(Path.ChangeExtension(assembly.Location, ".xml")).Descendants("member"))
        .ToLookup(static member => member.Attribute("name")!.Value, StringComparer.Ordinal);

    /// <summary>The schemas that have been referred to, by name.</summary>
    public SortedDictionary<string, JsonNode?> Named { get; } = new(StringComparer.Ordinal);

    public JsonObject Of(Type declared) => (Nullable.GetUnderlyingType(declared) ?? declared) switch
    {
        var type when type == typeof(string) || type == typeof(byte[]) => new() { ["type"] = "string" },
        var type when type == typeof(DateTimeOffset) => new() { ["type"] = "string", ["format"] = "date-time" },
        var type when type == typeof(bool) => new() { ["type"] = "boolean" },
        var type when type == typeof(double) => new() { ["type"] = "number" },
        var type when type == typeof(int) || type == typeof(long) => new() { ["type"] = "integer", ["format"] = "int64" },
        var type when type == typeof(uint) || type == typeof(ulong) => new() { ["type"] = "integer", ["format"] = "int64", ["minimum"] = 0 },
        var type when type == typeof(JsonObject) => new() { ["type"] = "object" },

        // A request leaves a value unparsed only where it takes a number or a name.
        var type when type == typeof(JsonElement) => new() { ["oneOf"] = new JsonArray(Of(typeof(long)), Of(typeof(string))) },
        { IsEnum: true } type => new() { ["type"] = "string", ["enum"] = JsonSerializer.SerializeToNode(Enum.GetValues(type), type.MakeArrayType(), Json) },
        var type => Json.GetTypeInfo(type) switch
        {
            { Kind: JsonTypeInfoKind.Enumerable, ElementType: { } item } => new() { ["type"] = "array", ["items"] = Of(item) },
            { Kind: JsonTypeInfoKind.Object } record => Refer(record),
            _ => throw new NotSupportedException($"There is no schema for {type}."),
        },
    };

    /// <summary>Describes a property of a query.</summary>
    public JsonObject Parameter(PropertyInfo property)
    {
        var parameter = new JsonObject { ["name"] = RequestText.NameOf(property), ["in"] = "query" };
        if (RequestText.IsRequired(property))
        {
            parameter["required"] = true;
        }

        WithText(parameter, CommentOf(property))["schema"] = property.GetCustomAttribute<RangeAttribute>() is { Minimum: int least, Maximum: int most }
            ? new JsonObject { ["type"] = "integer", ["minimum"] = least, ["maximum"] = most }
            : Of(property.PropertyType);
        return parameter;
    }

    private JsonObject Refer(JsonTypeInfo record)
    {
        // Generated clients have the released name of this schema.
        var name = record.Type == typeof(SubscriptionOverview) ? "ChannelSubscription" : record.Type.Name;
        if (Named.TryAdd(name, null))
        {
            Named[name] = Describe(record);
        }

        return new() { ["$ref"] = $"#/components/schemas/{name}" };
    }

    private JsonObject Describe(JsonTypeInfo record)
    {
        // An answer has every property that cannot be null.
        var isRequest = record.Type.IsAssignableTo(typeof(ActionBody));
        var properties = record.Properties.Select(static json => (Json: json, Member: (PropertyInfo)json.AttributeProvider!)).ToList();
        var required = properties.Where(property => isRequest ? RequestText.IsRequired(property.Member) : !property.Json.IsGetNullable);
        var schema = WithText(new() { ["type"] = "object" }, CommentOf($"T:{record.Type.FullName}"));
        schema["required"] = new JsonArray([.. required.Select(static property => (JsonNode)property.Json.Name)]);
        if (isRequest)
        {
            schema["additionalProperties"] = false;
        }

        schema["properties"] = new JsonObject(properties.Select(property => KeyValuePair.Create<string, JsonNode?>(property.Json.Name, Of(property.Member))));
        return schema;
    }

    private JsonObject Of(PropertyInfo property)
    {
        var schema = Of(property.PropertyType);
        if (property.GetCustomAttribute<DataTypeAttribute>() is { DataType: DataType.DateTime })
        {
            schema["format"] = "date-time";
        }

        if (property.GetCustomAttribute<LengthAttribute>() is { } length)
        {
            (schema["minItems"], schema["maxItems"]) = (length.MinimumLength, length.MaximumLength);
        }

        return WithText(schema, CommentOf(property));
    }

    /// <summary>The property's own comment, or that of the interface which it implements.</summary>
    private static string? CommentOf(PropertyInfo property) => property.DeclaringType!.GetInterfaces().Except([typeof(IAccountRequest)])
        .Prepend(property.DeclaringType).Select(owner => CommentOf($"P:{owner.Namespace}.{owner.Name}.{property.Name}"))
        .FirstOrDefault(static comment => comment is not null);

    private static JsonObject WithText(JsonObject schema, string? text)
    {
        if (text is not null)
        {
            schema["description"] = text;
        }

        return schema;
    }

    /// <summary>A summary in the terms of JSON: properties have their names there, and what is null is left out.</summary>
    private static string? CommentOf(string member)
    {
        if (Comments[member].Elements("summary").FirstOrDefault() is not { } summary)
        {
            return Comments[member].Elements("inheritdoc").Attributes("cref").FirstOrDefault() is { } other ? CommentOf(other.Value) : null;
        }

        var text = string.Concat(summary.Nodes().Select(static node => node switch
        {
            XElement { IsEmpty: true, FirstAttribute: { } name } => JsonNamingPolicy.SnakeCaseLower.ConvertName(name.Value.Split('(')[0].Split('.')[^1]),
            XElement element => element.Value,
            _ => ((XText)node).Value,
        }));
        var words = text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        return string.Join(' ', words.Select(static word => word switch { "null" => "missing", "Null" => "Missing", _ => word }));
    }
}
