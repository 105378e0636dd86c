using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Where the sender of a request may publish. The dead letters of a consumer that it makes may go nowhere else.</summary>
/// <param name="IsOfOtherAccount">Whether the request came through an import.</param>
/// <param name="Allowed">The subjects that it may publish to.</param>
/// <param name="Denied">The exceptions from those.</param>
internal sealed record WriteRights(bool IsOfOtherAccount, string[] Allowed, string[] Denied)
{
    private static readonly WriteRights OfOtherAccount = new(IsOfOtherAccount: true, [], []);

    /// <summary>The rights of a request's sender in an account; null if it may publish to every subject there.</summary>
    public static WriteRights? Of(in PublishedMessage request, string account)
    {
        if (request.Publisher?.Details?.Account is { } own && own != account)
        {
            return OfOtherAccount;
        }

        // The import may have been passed on another server, which then names the account in this header.
        if (HeaderBlock.Find(request.Headers, "Nats-Request-Info"u8) is { IsEmpty: false } info && AccountIn(info) != account)
        {
            return OfOtherAccount;
        }

        if ((request.Publisher as Connection)?.Granted is not { } granted || (granted.Publish.AreUnrestricted && granted.Responses is null))
        {
            return null;
        }

        var isAllAllowed = granted.Publish.Allow.Count == 0 && granted.Responses is null;
        return new WriteRights(IsOfOtherAccount: false, isAllAllowed ? [">"] : [.. granted.Publish.Allow], [.. granted.Publish.Deny]);
    }

    /// <summary>Whether the sender may publish to the whole of one of a stream's subjects.</summary>
    public bool MayPublishToAny(string[] subjects) => Array.Exists(subjects, IsAllowed);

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

    private bool IsAllowed(string subject) =>
        Array.Exists(Allowed, allowed => Wildcards.Covers(allowed, subject)) && !Array.Exists(Denied, denied => Wildcards.Overlap(denied, subject));
}
