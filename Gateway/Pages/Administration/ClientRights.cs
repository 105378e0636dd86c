using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// Decides what a NATS client may ask of the pages and actions. An administrator may do everything. Every other user stays in its account, and gets nothing
/// that its permissions would not let it do with a client library.
/// </summary>
internal sealed class ClientRights(AccountTable accounts, CurrentSettings settings)
{
    private const string AdministratorsOnly =
        "Only an administrator may do this: log in as a user of the system account, or use the monitoring port on the machine of a server.";

    /// <summary>
    /// The pages and actions that users have in their accounts, each with the requests to JetStream that a user with permissions must be allowed. One without
    /// any is for unrestricted users.
    /// </summary>
    private static readonly Dictionary<string, string[]> OfUsers = new(StringComparer.Ordinal)
    {
        ["summary"] = ["STREAM.LIST"],
        ["streams"] = ["STREAM.LIST"],
        ["stream"] = ["STREAM.INFO.stream"],
        ["streams.create"] = ["STREAM.CREATE.stream"],
        ["streams.update"] = ["STREAM.INFO.stream", "STREAM.UPDATE.stream"],
        ["streams.purge"] = ["STREAM.INFO.stream", "STREAM.PURGE.stream"],
        ["streams.delete"] = ["STREAM.INFO.stream", "STREAM.DELETE.stream"],
        ["consumers"] = ["CONSUMER.LIST.stream"],
        ["consumer"] = ["CONSUMER.INFO.stream.consumer", "STREAM.MSG.GET.stream"],
        ["consumers.create"] = ["CONSUMER.CREATE.stream.consumer"],
        ["consumers.update"] = ["CONSUMER.INFO.stream.consumer", "CONSUMER.CREATE.stream.consumer"],
        ["consumers.pause"] = ["CONSUMER.INFO.stream.consumer", "CONSUMER.PAUSE.stream.consumer"],
        ["consumers.delete"] = ["CONSUMER.INFO.stream.consumer", "CONSUMER.DELETE.stream.consumer"],
        ["messages"] = ["STREAM.MSG.GET.stream"],
        ["messages.payload"] = ["STREAM.MSG.GET.stream"],
        ["messages.resend"] = [],
        ["dead_letters"] = [],
        ["dead_letters.resend"] = [],
        ["dead_letters.drop"] = [],
        ["channels"] = [],
        ["subscriptions"] = [],
        ["clients"] = [],
    };

    /// <summary>Pages that list what an account has. They take a pattern without the account.</summary>
    private static readonly string[] Lists = ["summary", "streams", "consumers", "channels", "subscriptions", "clients"];

    /// <summary>Gives the request as the endpoint is to see it. On the client's read loop.</summary>
    /// <exception cref="ClientRefusedException">The user may not make it.</exception>
    public ClientRequest Admit(IPublisher client, string page, EndpointKind kind, string text)
    {
        var details = client.Details!.Value;
        var caller = (client.User is { } user ? $"User {GoQuote.Quote(Encoding.UTF8.GetBytes(user))}" : "A client")
            + (details.Account == AccountNames.Global ? "" : $" of account {details.Account}") + (details.Address is { } address ? $" at {address}" : "");
        var isAction = kind == EndpointKind.Action;

        // Where all clients share one account, the pages tell them nothing that the monitoring port would not tell without a login.
        if (IsAdministrator(client, details) || (kind == EndpointKind.Page && IsOwner(client, details)))
        {
            return new ClientRequest(page, caller, IsAdministrator: true, isAction ? text : "?" + text.TrimStart('?'));
        }

        if (!OfUsers.TryGetValue(page, out var needed))
        {
            throw new ClientRefusedException(StatusCodes.Status403Forbidden, AdministratorsOnly);
        }

        var values = isAction ? ReadObject(text) : new JsonObject(QueryHelpers.ParseQuery(text)
            .Select(static pair => KeyValuePair.Create<string, JsonNode?>(pair.Key.ToLowerInvariant(), pair.Value[0])).DistinctBy(static pair => pair.Key));
        var stream = Confine(values, "stream", details.Account);
        var channel = Confine(values, "channel", details.Account);
        if (client.Rights is { } rights)
        {
            Require(rights, needed, stream, TextOf(values["consumer"]));
        }

        if (Lists.Contains(page))
        {
            (values["account"], values["channel"]) = (details.Account, channel);
        }

        return new ClientRequest(page, caller, IsAdministrator: false, isAction
            ? values.ToJsonString()
            : QueryString.Create(values.Select(static pair => KeyValuePair.Create(pair.Key, TextOf(pair.Value)))).Value ?? "");
    }

    private static string? TextOf(JsonNode? node) => node is JsonValue value && value.TryGetValue<string>(out var text) && text.Length > 0 ? text : null;

    private static JsonObject ReadObject(string text)
    {
        try
        {
            return JsonNode.Parse(text, documentOptions: new JsonDocumentOptions { AllowDuplicateProperties = false }) as JsonObject
                ?? throw new JsonException("it is no object");
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            throw new ClientRefusedException(StatusCodes.Status400BadRequest, "The body is no JSON object of the allowed properties.");
        }
    }

    /// <summary>Puts the user's account before a name, and returns the name without it; null if the request has none.</summary>
    private static string? Confine(JsonObject values, string property, string account)
    {
        if (TextOf(values[property]) is not { } given)
        {
            values.Remove(property);
            return null;
        }

        var key = ChannelKey.IsName(given) ? new ChannelKey(account, given) : ChannelKey.Parse(given);
        values[property] = key.Account == account
            ? key.ToString()
            : throw new ClientRefusedException(StatusCodes.Status403Forbidden, $"{given} is in another account than this user.");
        return key.Name;
    }

    private static void Require(IPublishRights rights, string[] needed, string? stream, string? consumer)
    {
        if (needed.Length == 0)
        {
            throw new ClientRefusedException(StatusCodes.Status403Forbidden, "A user with restricted permissions may not do this.");
        }

        foreach (var request in needed)
        {
            var subject = "$JS.API." + string.Join('.', request.Split('.').Select(token => token switch
            {
                "stream" => Token(stream, token),
                "consumer" => Token(consumer, token),
                _ => token,
            }));
            if (!rights.AllowPublish(Encoding.UTF8.GetBytes(subject)))
            {
                throw new ClientRefusedException(StatusCodes.Status403Forbidden, $"This needs the permission to publish to {subject}.");
            }
        }

        static string Token(string? name, string what) => name is not null && JetStreamCalls.IsName(name)
            ? name
            : throw new ClientRefusedException(StatusCodes.Status403Forbidden, $"A user with restricted permissions has to name one {what}.");
    }

    /// <summary>The same callers as over HTTP, and the system account, which administers a nats-server too.</summary>
    private bool IsAdministrator(IPublisher client, ClientDetails details)
    {
        var options = settings.Options;
        if (details.Account != AccountNames.Global)
        {
            return client.Rights is null && details.Account == accounts.System.Name;
        }

        // Other users of an account can listen to its answers, so those about tenants go to the system account alone.
        return IsOwner(client, details) && !details.Options.IsWebSocket && (options.IsLoginRequired
            ? options.AllowRemoteAdministration
                && (options.Users.Count == 0 || (client.User != options.NoAuthUser && new AdministratorCredentials(options).Has(client.User)))
            : details.Address is { } address && IPAddress.IsLoopback(address));
    }

    private bool IsOwner(IPublisher client, ClientDetails details) => client.Rights is null && details.Account == AccountNames.Global
        && accounts.Own.All(account => account == accounts.Global || account == accounts.System);
}
