using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>
/// Version 1 of the JWT format, which current tools no longer write but which is still widely in use. It keeps some fields in a different place, and omits the
/// limits that a user does not have.
/// </summary>
internal static class FirstVersion
{
    private static readonly string[] Moved = ["type", "tags", "issuer_account"];
    private static readonly string[] Limits = ["subs", "data", "payload"];

    /// <summary>Converts the content of a version 1 JWT to the current version.</summary>
    /// <exception cref="JsonException">The bytes are not the content of a JWT.</exception>
    public static byte[] Renew(ReadOnlySpan<byte> content)
    {
        try
        {
            var names = new JsonNodeOptions { PropertyNameCaseInsensitive = true };
            if (JsonNode.Parse(content, names, new JsonDocumentOptions { AllowDuplicateProperties = false }) is not JsonObject jwt
                || jwt["nats"] is not JsonObject claims)
            {
                throw new JsonException();
            }

            // Version 1 keeps an activation's kind, stream or service, in the field that now holds the JWT's type.
            claims["kind"] = claims["type"]?.DeepClone();
            foreach (var name in Moved)
            {
                claims[name] = jwt[name]?.DeepClone();
            }

            foreach (var limit in Limits)
            {
                claims[limit] ??= -1;
            }

            claims["version"] = JwtReader.CurrentVersion;
            return Encoding.UTF8.GetBytes(jwt.ToJsonString());
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            throw new JsonException("A text has half a character, or two names differ only in their capitals.", e);
        }
    }
}
