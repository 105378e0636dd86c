using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Reads JWTs as the tools of NATS write them: a header, the content and a signature (Ed25519), each in base64, with dots between them.</summary>
internal static class JwtReader
{
    /// <summary>Maximum length of a JWT, in characters.</summary>
    public const int MaxLength = 1024 * 1024;

    /// <summary>Version of the content.</summary>
    public const int CurrentVersion = 2;

    /// <summary>The header as <c>nsc</c> writes it, so that it need not be parsed thousands of times.</summary>
    public const string UsualHeader = "eyJ0eXAiOiJKV1QiLCJhbGciOiJlZDI1NTE5LW5rZXkifQ";

    /// <summary>Algorithm in the header of the first version.</summary>
    private const string FirstAlgorithm = "ed25519";

    private static readonly Header Usual = new() { Typ = "JWT", Alg = "ed25519-nkey" };

    /// <summary>Reads a JWT and verifies its signature. The caller must check that the issuer is trusted.</summary>
    /// <returns>The error; null on success.</returns>
    public static string? Read<T>(string text, out Jwt<T>? jwt)
        where T : class, IClaims, new()
    {
        var problem = Decode(text, out jwt) ?? (IsSigned(text, jwt!.Issuer, T.Issuer) ? null : JwtSignature.Problem);
        jwt = problem is null ? jwt : null;
        return problem;
    }

    /// <summary>Reads a JWT without verifying its signature. The caller does that later, with <see cref="IsSigned"/> or a <see cref="JwtSignature"/>.</summary>
    public static string? Decode<T>(string text, out Jwt<T>? jwt)
        where T : class, IClaims, new()
    {
        jwt = null;
        var parts = text.Length > MaxLength ? [] : text.Split('.');
        if (parts.Length != 3)
        {
            return "expected 3 chunks";
        }

        try
        {
            var header = ReadHeader(parts[0]);
            if (!header.Typ.Equals("JWT", StringComparison.OrdinalIgnoreCase)
                || !(header.IsFirstVersion || header.Alg.Equals(Usual.Alg, StringComparison.OrdinalIgnoreCase)))
            {
                return $"unexpected \"{header.Alg}\" algorithm";
            }

            var content = Base64Url.DecodeFromChars(parts[1]);
            jwt = Parse<Jwt<T>>(header.IsFirstVersion ? FirstVersion.Renew(content) : content);
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            return "it is damaged";
        }

        return jwt.Claims.Type != T.Kind ? $"not {T.Kind} claim"
            : jwt.Claims.Version != CurrentVersion ? $"version {jwt.Claims.Version} instead of {CurrentVersion}"
            : null;
    }

    /// <summary>Whether the issuer's key is of the given kind and has signed the JWT. The JWT must be well formed.</summary>
    public static bool IsSigned(string text, string issuer, PrefixByte kind)
    {
        // The first version signs the content without the header.
        var (headerEnd, end) = (text.IndexOf('.', StringComparison.Ordinal), text.LastIndexOf('.'));
        var signed = ReadHeader(text[..headerEnd]).IsFirstVersion ? text[(headerEnd + 1)..end] : text[..end];
        return UserKey.TryParse(issuer, kind) is { } key && key.HasSigned(Encoding.UTF8.GetBytes(signed), text[(end + 1)..]);
    }

    private static Header ReadHeader(string part) => part == UsualHeader ? Usual : Parse<Header>(Base64Url.DecodeFromChars(part));

    private static T Parse<T>(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(WithoutNulls(json, mayHaveEmptyItems: typeof(T) == typeof(Jwt<UnreadAccountClaims>)), JwtJson.ToRead<T>())
            ?? throw new JsonException();

    /// <summary>Blanks out each property that is null, with its comma. Tools write null for what is not set, and nats-server passes over it.</summary>
    /// <exception cref="JsonException">A list contains null, which would be an entry without a subject.</exception>
    internal static ReadOnlySpan<byte> WithoutNulls(ReadOnlySpan<byte> json, bool mayHaveEmptyItems)
    {
        if (json.IndexOf("null"u8) < 0)
        {
            return json;
        }

        var reader = new Utf8JsonReader(json);
        var (copy, name) = ((byte[]?)null, -1);
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.Null && name >= 0)
            {
                var rest = json[(int)reader.BytesConsumed..].TrimStart(" \t\r\n"u8);
                (copy ??= json.ToArray()).AsSpan(name..(json.Length - rest.Length + (rest is [(byte)',', ..] ? 1 : 0))).Fill((byte)' ');
            }
            else if (reader.TokenType == JsonTokenType.Null && !mayHaveEmptyItems)
            {
                throw new JsonException();
            }

            name = reader.TokenType == JsonTokenType.PropertyName ? (int)reader.TokenStartIndex : -1;
        }

        return copy ?? json;
    }

    internal sealed record Header
    {
        public string Typ { get; set; } = "";

        public string Alg { get; set; } = "";

        public bool IsFirstVersion => Alg.Equals(FirstAlgorithm, StringComparison.OrdinalIgnoreCase);
    }
}
