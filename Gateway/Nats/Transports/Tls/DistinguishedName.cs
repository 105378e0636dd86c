using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>
/// Normalises distinguished names, such as the subject of a certificate, for comparison. The result does not depend on the order of the parts, the order of the
/// values within a part, or the string type in which a value is stored.
/// </summary>
internal static partial class DistinguishedName
{
    /// <summary>Normalises a name from a certificate.</summary>
    /// <exception cref="AsnContentException">A value has characters that its kind of string does not allow.</exception>
    public static string Normalize(X500DistinguishedName name) =>
        Join(name.EnumerateRelativeDistinguishedNames().Select(static part => ValuesOf(part.RawData)));

    /// <summary>
    /// Normalises a name written as openssl prints it (RFC 2253), allowing spaces after commas and quoted values; null if the text is not such a name.
    /// </summary>
    public static string? TryNormalize(string text)
    {
        if (!text.Contains('=', StringComparison.Ordinal))
        {
            return null;
        }

        try
        {
            var parts = new List<List<string>> { new() };
            var end = ",";
            for (var value = Value().Match(text); value.Success; value = value.NextMatch())
            {
                parts[^1].Add(Read(value));
                end = value.Groups["end"].Value;
                if (end is "," or ";")
                {
                    parts.Add([]);
                }
            }

            return end.Length == 0 ? Join(parts) : null;
        }
        catch (Exception e) when (e is CryptographicException or AsnContentException or FormatException)
        {
            // The name has an unknown attribute type or a malformed value.
            return null;
        }
    }

    private static string Join(IEnumerable<IEnumerable<string>> parts) =>
        string.Join('\n', parts.Select(static values => string.Join('+', values.Order(StringComparer.Ordinal))).Order(StringComparer.Ordinal));

    private static List<string> ValuesOf(ReadOnlyMemory<byte> part)
    {
        var values = new List<string>();
        var set = new AsnReader(part, AsnEncodingRules.BER).ReadSetOf(skipSortOrderValidation: true);
        while (set.HasData)
        {
            var value = set.ReadSequence();
            values.Add(Describe(value.ReadObjectIdentifier(), value));
        }

        return values;
    }

    private static string Describe(string type, AsnReader value)
    {
        var tag = value.PeekTag();
        return tag.TagClass == TagClass.Universal && (UniversalTagNumber)tag.TagValue is var kind && kind is UniversalTagNumber.UTF8String
            or UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String or UniversalTagNumber.T61String or UniversalTagNumber.BMPString
            or UniversalTagNumber.NumericString
            ? Describe(type, value.ReadCharacterString(kind))
            : $"{type}#{Convert.ToHexString(value.ReadEncodedValue().Span)}";
    }

    /// <summary>Formats a value with its length, so that one value cannot be mistaken for several.</summary>
    private static string Describe(string type, string value) => $"{type}={value.Length}:{value}";

    private static string Read(Match match)
    {
        // Let .NET translate the attribute type's name into its OID.
        var type = new X500DistinguishedName($"{match.Groups["type"].Value}=xx").EnumerateRelativeDistinguishedNames().Single().GetSingleElementType().Value!;
        return match.Groups["value"].Value is ['#', .. var encoded]
            ? Describe(type, new AsnReader(Convert.FromHexString(encoded), AsnEncodingRules.BER))
            : Describe(type, Escape().Replace(match.Groups["value"].Value, static escape => escape.Value switch
            {
                "\"\"" => "\"",
                ['\\', var character] => character.ToString(),
                var bytes => Encoding.UTF8.GetString(Convert.FromHexString(bytes.Replace("\\", "", StringComparison.Ordinal))),
            }));
    }

    /// <summary>A value with its type, and what separates it from the next one.</summary>
    [GeneratedRegex(
        """\G\s*(?<type>[\w.-]+)\s*=\s*(?:"(?<value>(?:[^"\\]|""|\\.)*)"|(?<value>(?:[^\\,;+]|\\.)*?))\s*(?<end>[,;+]|\z)""",
        RegexOptions.Singleline | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Value();

    /// <summary>Matches an escape: a character after a backslash, UTF-8 bytes in hexadecimal, or a doubled quote.</summary>
    [GeneratedRegex("""(\\[0-9A-Fa-f]{2})+|\\.|"{2}""", RegexOptions.Singleline | RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Escape();
}
