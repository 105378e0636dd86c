using System.Net;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Decides what a NATS client may ask of the pages and actions. An administrator may do everything. Every other user stays in its account, and gets nothing
/// that its permissions would not let it do with a client library.
/// </summary>
internal sealed class ClientRights(AccountTable accounts, CurrentSettings settings)
{
    private const string AdministratorsOnly =
        "Only an administrator may do this: log in as a user of the system account, or use the monitoring port on the machine of a server.";

    /// <summary>Reads a request, and keeps that of a user within its account. Runs on the client's read loop, which owns its permissions.</summary>
    /// <exception cref="RequestRefusedException">The request is invalid, or the user may not make it.</exception>
    public AdmittedRequest Admit(IPublisher client, Operation operation, string text)
    {
        var details = client.Details!.Value;
        var caller = (client.User is { } user ? $"User {GoQuote.Quote(Encoding.UTF8.GetBytes(user))}" : "A client")
            + (details.Account == AccountNames.Global ? "" : $" of account {details.Account}") + (details.Address is { } address ? $" at {address}" : "");

        // Where all clients share one account, the pages tell them nothing that the monitoring port would not tell without a login.
        if (IsAdministrator(client, details) || (operation.Kind == OperationKind.Page && IsOwner(client, details)))
        {
            return new AdmittedRequest(operation, RequestText.Read(operation, text), () => caller, IsAdministrator: true);
        }

        var right = operation.Users ?? throw new RequestRefusedException(StatusCodes.Status403Forbidden, AdministratorsOnly);
        var request = right.Admit((IAccountRequest)RequestText.Read(operation, text), new UserAccount(details.Account), OwnRightsOf(client));
        if (request is StreamRequest change)
        {
            request = change with { Grant = (client as Connection)?.Granted?.ToPublishGrant() };
        }

        return new AdmittedRequest(operation, request, () => caller, IsAdministrator: false);
    }

    /// <summary>The same callers as over HTTP, and the system account, which administers a nats-server too.</summary>
    private bool IsAdministrator(IPublisher client, ClientDetails details)
    {
        var options = settings.Options;
        if (details.Account != AccountNames.Global)
        {
            return OwnRightsOf(client) is null && details.Account == accounts.System.Name;
        }

        // Other users of an account can listen to its answers, so those about tenants go to the system account alone.
        return IsOwner(client, details) && !HasOtherLogin(details.Options) && (options.IsLoginRequired
            ? options.AllowRemoteAdministration
                && (options.Users.Count == 0 || (client.User != options.NoAuthUser && new AdministratorCredentials(options).Has(client.User)))
            : details.Address is { } address && IPAddress.IsLoopback(address));
    }

    private static IPublishRights? OwnRightsOf(IPublisher client) => client.Rights is { AreImposed: false } rights ? rights : null;

    /// <summary>Whether the client may have got in without the credentials of <c>authorization</c>: by those of its port, or by an auth callout.</summary>
    private static bool HasOtherLogin(ConnectOptions client) => client.IsWebSocket || client.MqttClient is not null || client.IsOfCallout;

    private bool IsOwner(IPublisher client, ClientDetails details) => OwnRightsOf(client) is null && details.Account == AccountNames.Global
        && accounts.Own.All(account => account == accounts.Global || account == accounts.System);
}
