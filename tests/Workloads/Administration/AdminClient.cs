using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Http;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Administration;

/// <summary>Asks for pages and actions under <c>/bayou</c> through the client port. They are named as in their subjects: <c>streams.purge</c>.</summary>
internal sealed class AdminClient(NatsClient nats)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    public NatsClient Nats => nats;

    /// <summary>Number of its actions that have not ended with 200, and so may still be carried out.</summary>
    public int Doubts { get; private set; }

    private World World => nats.World;

    /// <summary>Sends one request, and fetches all parts of its answer; null without a whole one.</summary>
    public async Task<HttpAnswer?> AskAsync(string operation, string text)
    {
        var body = new List<byte>();
        var part = await nats.RequestAsync($"$JS.API.BAYOU.{operation}", Encoding.UTF8.GetBytes(text), timeout: Timeout);
        while (part?.Headers["Bayou-Next"] is { } next)
        {
            World.Ledger.Count("administration: further parts");
            body.AddRange(part.Payload);
            part = await nats.RequestAsync("$JS.API.BAYOU.next", Encoding.UTF8.GetBytes(next), timeout: Timeout);
        }

        // An error in place of a later part stands for itself.
        var status = part?.Headers["Bayou-Status"] is { } code ? int.Parse(code, provider: null) : 0;
        return status == 0 ? null : new HttpAnswer(status, [.. status == HttpAnswer.Ok ? body : [], .. part!.Payload]);
    }

    /// <summary>Asks once for an action.</summary>
    public async Task<HttpAnswer?> TryAsync(string operation, JsonObject body)
    {
        var answer = await AskAsync(operation, body.ToJsonString());
        Doubts += answer?.Status == HttpAnswer.Ok ? 0 : 1;
        World.Ledger.Count($"administration: {operation}, {(answer?.Status == HttpAnswer.Ok ? "done" : "not done")}");
        return answer;
    }

    /// <summary>Insists on an action, which may so be carried out several times.</summary>
    public Task ActAsync(string operation, JsonObject body) => InsistAsync(operation, body.ToJsonString(), () => TryAsync(operation, body), IsOk);

    /// <summary>Insists on a deletion, and repeats it until the server says that there is no such thing.</summary>
    public Task DeleteAsync(string operation, JsonObject body) => InsistAsync(
        operation, body.ToJsonString(), () => TryAsync(operation, body), static answer => answer.Status == 404 || (IsOk(answer) && !HasChanged(answer)));

    /// <summary>Insists on the bytes of a page.</summary>
    public Task<byte[]> DownloadAsync(string page, string query) => InsistAsync(page, query, () => AskAsync(page, query), IsOk);

    /// <summary>Insists on a page of JSON.</summary>
    public async Task<JsonNode> ReadAsync(string page, string query) => JsonNode.Parse(await DownloadAsync(page, query))!;

    private static bool IsOk(HttpAnswer answer) => answer.Status == HttpAnswer.Ok;

    private static bool HasChanged(HttpAnswer answer) => (bool)answer.ReadJson()!["changed"]!;

    private async Task<byte[]> InsistAsync(string operation, string text, Func<Task<HttpAnswer?>> ask, Func<HttpAnswer, bool> isFinal)
    {
        HttpAnswer? answer = null;
        return await World.EventuallyAsync(async () => (answer = await ask()) is not null && isFinal(answer))
            ? answer!.Body
            : throw new StuckException($"administration: {operation} is never done", $"{nats.Name} asks {text}: {answer?.ToString() ?? "no answer"}");
    }
}
