using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Bayou.Gateway.Transports.Tls;

/// <summary>Names of the owner of a certificate, in the order in which nats-server looks for a user of that name.</summary>
/// <param name="Alternatives">The e-mail addresses, host names and URIs among the subject alternative names.</param>
/// <param name="Subject">The subject in the form of <see cref="DistinguishedName"/>.</param>
internal sealed record CertificateNames(IReadOnlyList<string> Alternatives, string Subject)
{
    /// <summary>Tags of the kinds of alternative names that can name a user (RFC 5280, GeneralName), in the order in which they are tried.</summary>
    private static readonly int[] Kinds = [1, 2, 6];

    /// <summary>Reads the names in a certificate; null if they are malformed, so that they match no user.</summary>
    public static CertificateNames? TryRead(X509Certificate2 certificate)
    {
        try
        {
            return new(
                [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(static extension => AlternativesIn(extension.RawData))],
                DistinguishedName.Normalize(certificate.SubjectName));
        }
        catch (Exception exception) when (exception is AsnContentException or CryptographicException)
        {
            return null;
        }
    }

    /// <summary>Whether any of the certificate's names is this user's name.</summary>
    public bool Contain(string user) => Alternatives.Contains(user) || Subject == DistinguishedName.TryNormalize(user);

    private static IEnumerable<string> AlternativesIn(byte[] extension)
    {
        var names = new List<(int Kind, string Name)>();
        var reader = new AsnReader(extension, AsnEncodingRules.DER).ReadSequence();
        while (reader.HasData)
        {
            var tag = reader.PeekTag();
            if (tag.TagClass == TagClass.ContextSpecific && Kinds.Contains(tag.TagValue))
            {
                names.Add((tag.TagValue, reader.ReadCharacterString(UniversalTagNumber.IA5String, tag)));
            }
            else
            {
                reader.ReadEncodedValue();
            }
        }

        return names.OrderBy(static name => name.Kind).Select(static name => name.Name);
    }
}
