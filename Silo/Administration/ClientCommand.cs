using System.CommandLine;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou client</c>: lists and closes the clients of all servers.</summary>
internal sealed class ClientCommand(AdminConsole console)
{
    public const string Name = "client";

    public Command Create()
    {
        var list = new ListOptions(
            "name", ["name", "user", "account", "lang", "server", "address"], ["uptime_seconds", "pending_bytes", "subscriptions", "in_msgs", "out_msgs"]);
        var client = new Argument<string>("client") { Description = "The ID column of the list: SERVER_ID:CID, or the client id of a NATS Streaming session" };
        return console.Extend(new Command(Name, "Show and close the clients of a running server or cluster")
        {
            console.Read(list.Create("List clients with user, language and server"), "clients", list.Read, StreamTables.Clients),
            console.Act(new Command("close", "Close a connection, or end a session") { client }, "clients/close", parse => Identify(parse.GetValue(client)!)),
        });
    }

    private static Dictionary<string, object?> Identify(string client) =>
        client.Split(':') is [var server, var number] && ulong.TryParse(number, provider: null, out var cid)
            ? new() { ["server_id"] = server, ["cid"] = cid }
            : new() { ["client_id"] = client };
}
