using System.CommandLine;
using Bayou.Gateway.Pages.Administration;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou client</c>: lists and closes the clients of all servers.</summary>
internal sealed class ClientCommand(AdminConsole console)
{
    public const string Name = "client";

    public Command Create()
    {
        var list = new ListOptions<ClientColumn>(
            ClientColumn.Name,
            [ClientColumn.Name, ClientColumn.User, ClientColumn.Account, ClientColumn.Lang, ClientColumn.Server, ClientColumn.Address],
            [ClientColumn.UptimeSeconds, ClientColumn.PendingBytes, ClientColumn.Subscriptions, ClientColumn.InMsgs, ClientColumn.OutMsgs]);
        var client = new Argument<string>("client") { Description = "The ID column of the list: SERVER_ID:CID, or the client id of a NATS Streaming session" };
        return console.Extend(new Command(Name, "Show and close the clients of a running server or cluster")
        {
            console.Read(list.Create("List clients with user, language and server"), Operations.ListClients, list.Read<ClientsQuery>, StreamTables.Clients),
            console.Act(
                new Command("close", "Close a connection, or end a session") { client }, Operations.CloseClient, parse => Identify(parse.GetValue(client)!)),
        });
    }

    private static CloseClientRequest Identify(string client) =>
        client.Split(':') is [var server, var number] && ulong.TryParse(number, provider: null, out var cid)
            ? new() { ServerId = server, Cid = cid }
            : new() { ClientId = client };
}
