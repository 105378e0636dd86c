using System.Text;
using System.Text.Json.Nodes;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Calls JetStream's API for the operator, and puts its errors into sentences.</summary>
internal sealed class JetStreamCalls(IStreamAdministration? jetStream = null)
{
    /// <summary>JetStream's code for an account without it. Its status is that of a server that cannot answer now.</summary>
    private const int NotEnabledForAccount = 10039;

    private const string RoomAdvice = " Its max_bytes must fit into max_file_store or max_memory_store, and into the limits of its account."
        + " Those of the other streams count too in an account, and on a single server.";

    /// <summary>A name becomes a token of a subject, so one with a dot would make another request of it.</summary>
    public static bool IsName(string name) => name.Length > 0 && !name.Any(static letter => letter is '.' or '*' or '>' || char.IsWhiteSpace(letter));

    /// <summary>Sends a request about a stream, which has its account before it, or about one of its consumers.</summary>
    /// <remarks>A dry run is for requests that create or update one. Its answer has no settings.</remarks>
    /// <exception cref="AdminRefusedException">JetStream is off, or answers with an error.</exception>
    public Task<JsonObject> RequestAsync(
        string operation, string stream, string? consumer = null, JsonObject? body = null, bool dryRun = false, PublishGrant? grant = null)
    {
        var key = ChannelKey.Parse(stream);
        var names = consumer is null ? Check(key.Name) : $"{Check(key.Name)}.{Check(consumer)}";
        var about = consumer is null ? $"Stream {stream}" : $"Consumer {consumer} of {stream}";
        return SendAsync(key.Account, $"{operation}.{names}", body, about, dryRun, grant);
    }

    /// <summary>The stream that stores a subject; null if there is none.</summary>
    public async Task<string?> FindStreamAsync(string account, string subject) =>
        (await SendAsync(account, "STREAM.NAMES", new JsonObject { ["subject"] = subject }, $"Account {account}"))["streams"] is JsonArray { Count: > 0 } names
            ? (string?)names[0]
            : null;

    /// <summary>Publishes a message to a stream; returns its sequence if it was stored, else the reason.</summary>
    public async Task<(ulong? Sequence, string? Refusal)> PublishAsync(
        string account, string subject, ReadOnlyMemory<byte> headers, ReadOnlyMemory<byte> payload) =>
        await Require().PublishAsync(account, subject, headers, payload) is { } answer && JsonNode.Parse(answer) is { } ack
            ? ((ulong?)ack["seq"], (string?)ack["error"]?["description"])
            : (null, "no ack came in time, so it may or may not be stored");

    private async Task<JsonObject> SendAsync(string account, string subject, JsonObject? body, string about, bool dryRun = false, PublishGrant? grant = null)
    {
        var (api, bytes) = (Require(), Encoding.UTF8.GetBytes(body?.ToJsonString() ?? ""));
        var asked = dryRun ? api.CheckAsync(account, subject, bytes, grant) : api.RequestAsync(account, subject, bytes, grant);
        var answer = JsonNode.Parse(await asked)!.AsObject();
        return answer["error"] is not { } error ? answer : throw new AdminRefusedException(
            (int?)error["code"] switch
            {
                StatusCodes.Status404NotFound => AdminOutcome.NotFound,
                StatusCodes.Status503ServiceUnavailable when (int?)error["err_code"] != NotEnabledForAccount => AdminOutcome.Unavailable,
                _ => AdminOutcome.Refused,
            },
            $"{about}: {error["description"]}.{(LacksRoom(error) ? RoomAdvice : "")}");
    }

    /// <summary>The words are those of nats-server, which name no setting.</summary>
    private static bool LacksRoom(JsonNode error) => (string?)error["description"] is { } text
        && (text.Contains("insufficient storage", StringComparison.Ordinal) || text.Contains("insufficient memory", StringComparison.Ordinal));

    private IStreamAdministration Require() => jetStream ?? throw new AdminRefusedException(
        AdminOutcome.Refused, "JetStream is not enabled on this server: start it with -js, or with \"jetstream: enabled\" in its configuration.");

    private static string Check(string name) => IsName(name)
        ? name
        : throw new AdminRefusedException(AdminOutcome.Incomplete, $"\"{name}\" is no name for a stream or consumer: it has no spaces, and none of . * > / \\");
}
