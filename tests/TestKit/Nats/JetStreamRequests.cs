using System.Text;
using System.Text.Json;

namespace Bayou.TestKit.Nats;

/// <summary>Requests to <c>$JS.API</c> that have to succeed.</summary>
public static class JetStreamRequests
{
    /// <summary>The answer to a request such as <c>STREAM.INFO.ORDERS</c>.</summary>
    /// <exception cref="InvalidOperationException">The answer is an error, or that there is no responder.</exception>
    public static async Task<JsonElement> AskJetStreamAsync(this NatsConnection connection, string request, string body = "")
    {
        var message = await connection.RequestAsync("$JS.API." + request, Encoding.UTF8.GetBytes(body));
        var answer = message.IsNoResponders ? throw new InvalidOperationException($"{request}: no responders") : JsonElement.Parse(message.Payload);
        return answer.TryGetProperty("error", out var error) ? throw new InvalidOperationException($"{request}: {error}") : answer;
    }
}
