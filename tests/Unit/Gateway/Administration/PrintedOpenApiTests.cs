using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Pages.Administration;
using Bayou.Unit.Tidy;
using Xunit;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>Prints <c>openapi.json</c> and the list in the manual from the table of operations. The server only embeds the file.</summary>
public sealed class PrintedOpenApiTests
{
    /// <summary>Deeper values stay on one line, so that a property or a parameter is one line of a diff.</summary>
    private const int IndentedLevels = 5;

    private const string Introduction = "On the monitoring port of every server; any server of a cluster will do. New properties may come, those that are here "
        + "stay. Actions that publish nothing may be repeated: what is done already is left as it is.";

    private static readonly Dictionary<int, (string Name, string Text)> Errors = new()
    {
        [400] = ("Invalid", "The request makes no sense."),
        [401] = ("Unauthorized", "The credentials are missing or wrong."),
        [403] = ("Forbidden", "The caller's address or origin is not admitted."),
        [404] = ("NotFound", "There is no such thing."),
        [409] = ("Conflict", "Not possible as things stand; nothing was changed."),
        [415] = ("NotJson", "The body is not JSON."),
        [503] = ("Unavailable", "No server answered in time; what is done is left as it is when asked again."),
    };

    private static readonly JsonSerializerOptions OneLine = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly OpenApiSchemas _schemas = new();

    [Fact]
    public void Description_IsWhatTheCodeSays()
    {
        var document = new JsonObject
        {
            ["openapi"] = "3.1.0",
            ["info"] = new JsonObject { ["title"] = "Bayou administration", ["version"] = "1", ["description"] = Introduction },
            ["paths"] = ObjectOf(Operations.All.OrderBy(static operation => operation.Path, StringComparer.Ordinal)
                .Select(operation => (operation.Path, new JsonObject { [operation.IsPosted ? "post" : "get"] = Describe(operation) }))),
            ["components"] = new JsonObject
            {
                ["securitySchemes"] = JsonNode.Parse("""{"basic": {"type": "http", "scheme": "basic"}, "bearer": {"type": "http", "scheme": "bearer"}}"""),
                ["responses"] = ObjectOf(Errors.Values.Select(error => (error.Name, Response(error.Text, typeof(ActionReport))))),
                ["schemas"] = new JsonObject(_schemas.Named),
            },
        };
        PrintedText.CheckFile("Gateway/Pages/Administration/openapi.json", Print(document, level: 0) + "\n");
    }

    /// <summary>Each right is in the manual, so a change of one shows as a change of that page.</summary>
    [Fact]
    public void Manual_ListsEachOperationWithItsRights() => PrintedText.Check("docs/reference/http.md", "operations", string.Concat(
        Operations.All.Select(static operation =>
                $"| `{(operation.IsPosted ? "POST" : "GET")} {operation.Path}` | {operation.Text.Summary} | {CallersOf(operation.Kind)} "
                    + $"| {CallersOf(operation.Users)} |\n")
            .Prepend("| request | purpose | monitoring port | client port |\n|---|---|---|---|\n")));

    private static string CallersOf(OperationKind kind) => kind switch
    {
        OperationKind.Page => "everybody",
        OperationKind.Contents => "viewer",
        _ => "administrator",
    };

    private static string CallersOf(UserRight? users) => users switch
    {
        null => "administrator",
        { Requests.Count: 0 } => "unrestricted user",
        _ => string.Join(", ", users.Requests.Select(static request => $"`{request}`")),
    };

    private JsonObject Describe(Operation row)
    {
        var (text, answer) = (row.Text, row.Handler.AnswerType);
        var operation = new JsonObject { ["summary"] = text.Summary };
        if (((row.Kind == OperationKind.Contents ? "For those who may act. " : "") + text.Remark).Trim() is { Length: > 0 } remark)
        {
            operation["description"] = remark;
        }

        if (row.Kind != OperationKind.Page)
        {
            operation["security"] = JsonNode.Parse("""[{}, {"basic": []}, {"bearer": []}]""");
        }

        if (row.Kind == OperationKind.Action)
        {
            operation["requestBody"] = new JsonObject { ["required"] = true, ["content"] = Content(row.RequestType) };
        }
        else
        {
            operation["parameters"] = new JsonArray([.. RequestText.PropertiesOf(row.RequestType).Select(_schemas.Parameter)]);
        }

        var success = row.Kind == OperationKind.Action
            ? Response("Decided, or as asked already.", typeof(ActionReport))
            : Response(answer == typeof(Download) ? "The content, byte by byte." : "As of now.", answer);
        var errors = ErrorsOf(row.Kind).Union(text.MayRefuse ? [404, 409] : []).Order().Select(static code =>
            (code.ToString(CultureInfo.InvariantCulture), new JsonObject { ["$ref"] = $"#/components/responses/{Errors[code].Name}" }));
        operation["responses"] = ObjectOf(errors.Prepend(("200", success)));
        return operation;
    }

    private static int[] ErrorsOf(OperationKind kind) => kind switch
    {
        OperationKind.Page => [400, 503],
        OperationKind.File => [400, 401, 403, 503],
        OperationKind.Contents => [400, 401, 403, 404, 503],
        _ => [.. Errors.Keys],
    };

    private JsonObject Response(string text, Type type) => new() { ["description"] = text, ["content"] = Content(type) };

    private JsonObject Content(Type type) => type == typeof(Download)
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
