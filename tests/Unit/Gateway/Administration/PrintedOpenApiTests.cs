using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Pages.Administration;
using Bayou.Unit.Tidy;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Prints <c>openapi.json</c> from the endpoints and their types. The server only embeds the file, so its start has nothing to work out.</summary>
public sealed class PrintedOpenApiTests
{
    /// <summary>Deeper values stay on one line, so that a property or a parameter is one line of a diff.</summary>
    private const int IndentedLevels = 5;

    private static readonly JsonSerializerOptions OneLine = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly OpenApiSchemas _schemas = new();

    [Fact]
    public void Description_IsWhatTheCodeSays()
    {
        var endpoints = new AdministrationPort().Contents().OrderBy(static endpoint => endpoint.Path, StringComparer.Ordinal).ToList();
        Assert.Equal(endpoints.Select(static endpoint => endpoint.Path), OpenApiTexts.Endpoints.Keys.Order(StringComparer.Ordinal));
        var document = new JsonObject
        {
            ["openapi"] = "3.1.0",
            ["info"] = new JsonObject { ["title"] = "Bayou administration", ["version"] = "1", ["description"] = OpenApiTexts.Introduction },
            ["paths"] = ObjectOf(endpoints.Select(endpoint => (endpoint.Path, new JsonObject
            {
                [endpoint.Method.ToLowerInvariant()] = Operation(endpoint.Content, OpenApiTexts.Endpoints[endpoint.Path]),
            }))),
            ["components"] = new JsonObject
            {
                ["securitySchemes"] = JsonNode.Parse("""{"basic": {"type": "http", "scheme": "basic"}, "bearer": {"type": "http", "scheme": "bearer"}}"""),
                ["responses"] = ObjectOf(OpenApiTexts.Errors.Values.Select(error => (error.Name, Response(error.Text, typeof(ActionReport))))),
                ["schemas"] = new JsonObject(_schemas.Named),
            },
        };
        PrintedText.CheckFile("Gateway/Pages/Administration/openapi.json", Print(document, level: 0) + "\n");
    }

    private JsonObject Operation(EndpointContent content, EndpointText text)
    {
        var operation = new JsonObject { ["summary"] = text.Summary };
        if (((content.Kind == EndpointKind.Contents ? "For those who may act. " : "") + text.Remark).Trim() is { Length: > 0 } remark)
        {
            operation["description"] = remark;
        }

        if (content.Kind != EndpointKind.Page)
        {
            operation["security"] = JsonNode.Parse("""[{}, {"basic": []}, {"bearer": []}]""");
        }

        if (content.Kind == EndpointKind.Action)
        {
            operation["requestBody"] = new JsonObject { ["required"] = true, ["content"] = Content(content.Type) };
        }
        else
        {
            operation["parameters"] = new JsonArray([.. text.Parameters.Select(Parameter)]);
        }

        var success = content.Kind == EndpointKind.Action
            ? Response("Decided, or as asked already.", typeof(ActionReport))
            : Response(content.Type == typeof(Stream) ? "The content, byte by byte." : "As of now.", content.Type);
        var errors = ErrorsOf(content.Kind).Union(text.MayRefuse ? [404, 409] : []).Order().Select(static code =>
            (code.ToString(CultureInfo.InvariantCulture), new JsonObject { ["$ref"] = $"#/components/responses/{OpenApiTexts.Errors[code].Name}" }));
        operation["responses"] = ObjectOf(errors.Prepend(("200", success)));
        return operation;
    }

    private static int[] ErrorsOf(EndpointKind kind) => kind switch
    {
        EndpointKind.Page => [400, 503],
        EndpointKind.File => [400, 401, 403, 503],
        EndpointKind.Contents => [400, 401, 403, 404, 503],
        _ => [.. OpenApiTexts.Errors.Keys],
    };

    private JsonObject Parameter(QueryParameter parameter)
    {
        var schema = parameter switch
        {
            { Values: { } values } => new JsonObject { ["type"] = "string", ["enum"] = JsonSerializer.SerializeToNode(values.Split(' ')) },
            { Maximum: { } maximum } => new JsonObject { ["type"] = "integer", ["minimum"] = 1, ["maximum"] = maximum },
            _ => _schemas.Of(parameter.Type ?? typeof(string)),
        };
        var described = new JsonObject { ["name"] = parameter.Name, ["in"] = "query" };
        if (parameter.IsRequired)
        {
            described["required"] = true;
        }

        if (parameter.Text is not null)
        {
            described["description"] = parameter.Text;
        }

        described["schema"] = schema;
        return described;
    }

    private JsonObject Response(string text, Type type) => new() { ["description"] = text, ["content"] = Content(type) };

    private JsonObject Content(Type type) => type == typeof(Stream)
        ? new() { ["application/octet-stream"] = new JsonObject() }
        : new() { ["application/json"] = new JsonObject { ["schema"] = _schemas.Of(type) } };

    private static JsonObject ObjectOf(IEnumerable<(string Name, JsonObject Value)> members) =>
        new(members.Select(static member => KeyValuePair.Create<string, JsonNode?>(member.Name, member.Value)));

    private static string Print(JsonNode node, int level)
    {
        return node switch
        {
            JsonObject { Count: > 0 } members when level < IndentedLevels =>
                $"{{{Lines(members.Select(member => $"\"{member.Key}\": {Print(member.Value!, level + 1)}"))}}}",
            JsonArray and [JsonObject { Count: > 0 }, ..] => $"[{Lines(node.AsArray().Select(static item => item!.ToJsonString(OneLine)))}]",
            _ => node.ToJsonString(OneLine),
        };

        string Lines(IEnumerable<string> lines) => string.Join(',', lines.Select(line => Break(level + 1) + line)) + Break(level);

        static string Break(int level) => "\n" + new string(' ', 2 * level);
    }
}
