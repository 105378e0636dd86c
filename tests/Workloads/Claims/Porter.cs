using System.Buffers.Text;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Claims;

/// <summary>The auth callout service. It signs each guest as the user of that name, and leaves it to the server whether that user may come in.</summary>
internal sealed class Porter(Workload workload, Issuer issuer, IReadOnlyList<SignedUser> users)
{
    private readonly Login _login = issuer.Porter.ToLogin();
    private NatsClient? _client;

    /// <summary>Connects to a server unless it is connected, and returns whether it is now.</summary>
    public async Task<bool> ServeAsync(Server server)
    {
        if (_client is null || !await _client.FlushAsync())
        {
            var client = _client = workload.Connect(() => [server], _login, "porter");
            client.Subscribe("$SYS.REQ.USER.AUTH", request => client.Publish(request.ReplyTo!, Encoding.ASCII.GetBytes(Answer(request.Text))));
            await client.WaitAdmittedAsync();
        }

        return _client.Server is not null;
    }

    private string Answer(string jwt)
    {
        var request = JsonNode.Parse(Base64Url.DecodeFromChars(jwt.Split('.')[1]))!["nats"]!;
        var (key, name) = ((string)request["user_nkey"]!, (string?)request["connect_opts"]!["user"]);
        var answer = users.FirstOrDefault(user => user.Name == name) is { } guest
            ? new JsonObject { ["jwt"] = guest.Issue(key) }
            : new JsonObject { ["error"] = "no such guest" };
        return issuer.Gate.Key.Issue("authorization_response", key, answer, issuedAt: 1, audience: (string)request["server_id"]!["id"]!);
    }
}
