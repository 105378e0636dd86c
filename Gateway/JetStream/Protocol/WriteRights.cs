using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Where the sender of a request may publish. What it has the server send, such as dead letters, may enter no other stream.</summary>
/// <param name="IsOfOtherAccount">Whether the request came through an import.</param>
/// <param name="Allowed">The subjects that it may publish to. The permissions that it has in another account say nothing here.</param>
/// <param name="Denied">The exceptions from those.</param>
internal sealed record WriteRights(bool IsOfOtherAccount, string[] Allowed, string[] Denied)
{
    private static readonly WriteRights OfOtherAccount = new(IsOfOtherAccount: true, [">"], []);

    /// <summary>Whether the sender has the rules of a client that an auth callout has admitted to its own account.</summary>
    public bool IsKeptFromCallout => Denied.Contains(CalloutOptions.Answers);

    /// <summary>The rights of a request's sender in an account; null if it may publish to every subject there.</summary>
    public static WriteRights? Of(in PublishedMessage request, string account)
    {
        if (request.Publisher?.Details?.Account is { } own && own != account)
        {
            return OfOtherAccount;
        }

        // The import may have been passed on another server, which then names the account in this header. A client that sets it keeps its restrictions.
        var rights = Of((request.Publisher as Connection)?.Granted?.ToPublishGrant());
        return HeaderBlock.Find(request.Headers, "Nats-Request-Info"u8) is { IsEmpty: false } info && AccountIn(info) != account
            ? (rights ?? OfOtherAccount) with { IsOfOtherAccount = true }
            : rights;
    }

    /// <summary>The rights of a user of the account itself; null if it may publish to every subject.</summary>
    public static WriteRights? Of(PublishGrant? grant) => grant is null ? null : new(IsOfOtherAccount: false, [.. grant.Allowed], [.. grant.Denied]);

    /// <summary>Whether the sender may publish to all that a pattern covers.</summary>
    public bool MayPublishTo(string pattern) =>
        Array.Exists(Allowed, allowed => Wildcards.Covers(allowed, pattern)) && !Array.Exists(Denied, denied => Wildcards.Overlap(denied, pattern));

    /// <summary>Whether the sender may publish to the whole of one of a stream's subjects.</summary>
    public bool MayPublishToAny(string[] subjects) => Array.Exists(subjects, MayPublishTo);

    private static string? AccountIn(ReadOnlySpan<byte> info)
    {
        try
        {
            return JsonNode.Parse(info) is JsonObject fields ? fields["acc"]?.ToString() : null;
        }
        catch (Exception exception) when (exception is JsonException or ArgumentException or InvalidOperationException)
        {
            // A client can send any text under that name, and then gets no rights by it.
            return null;
        }
    }
}
