using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Transports.Tls;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.Tls;

/// <summary>Subjects of certificates beside the texts by which configurations name them.</summary>
public sealed class DistinguishedNameTests
{
    private const string Organization = "2.5.4.10";

    [Theory]
    [InlineData("CN=Ann Lee,O=users+OU=dev")]
    [InlineData("OU=dev + O=users, CN=Ann Lee")]
    public void SeveralValuesInOnePart_AreTheSameInAnyOrder(string text)
    {
        foreach (var kind in new[] { UniversalTagNumber.UTF8String, UniversalTagNumber.PrintableString })
        {
            Assert.Equal(Normalize(kind, [(Organization, "users"), ("2.5.4.11", "dev")], [("2.5.4.3", "Ann Lee")]), DistinguishedName.TryNormalize(text));
        }

        Assert.NotEqual(DistinguishedName.TryNormalize("O=users,OU=dev,CN=Ann Lee"), DistinguishedName.TryNormalize(text));
    }

    [Theory]
    [InlineData("""O=Acme\, Inc.""", "Acme, Inc.")]
    [InlineData("""O="Acme, Inc." """, "Acme, Inc.")]
    [InlineData("""O="a ""b"" \"c\"" """, "a \"b\" \"c\"")]
    [InlineData("""O=\"a\"\+b\=c\\d\;\<\>\#""", "\"a\"+b=c\\d;<>#")]
    [InlineData("""O=M\C3\BCller""", "Müller")]
    [InlineData("""O=\ a\20""", " a ")]
    [InlineData("O=#0C03616263", "abc")]
    [InlineData("o = Müller ", "Müller")]
    [InlineData("2.5.4.10=a=b", "a=b")]
    [InlineData("O=", "")]
    public void Value_IsReadAsOpensslPrintsIt(string text, string value) =>
        Assert.Equal(Normalize(UniversalTagNumber.UTF8String, [(Organization, value)]), DistinguishedName.TryNormalize(text));

    /// <summary>The types that nats-server knows.</summary>
    [Theory]
    [InlineData("CN", "2.5.4.3")]
    [InlineData("SERIALNUMBER", "2.5.4.5")]
    [InlineData("C", "2.5.4.6")]
    [InlineData("L", "2.5.4.7")]
    [InlineData("ST", "2.5.4.8")]
    [InlineData("STREET", "2.5.4.9")]
    [InlineData("O", Organization)]
    [InlineData("OU", "2.5.4.11")]
    [InlineData("POSTALCODE", "2.5.4.17")]
    [InlineData("DC", "0.9.2342.19200300.100.1.25")]
    public void Type_HasItsUsualName(string name, string type) =>
        Assert.Equal(Normalize(UniversalTagNumber.IA5String, [(type, "xy")]), DistinguishedName.TryNormalize($"{name}=xy"));

    [Theory]
    [InlineData("ann")]
    [InlineData("=ann")]
    [InlineData("O=a,")]
    [InlineData("""O=a\""")]
    [InlineData("O=a,b")]
    [InlineData("O=#0C0")]
    [InlineData("O=#0C05")]
    [InlineData("nonsense=a")]
    public void WhatIsNone_IsNone(string text) => Assert.Null(DistinguishedName.TryNormalize(text));

    private static string Normalize(UniversalTagNumber kind, params (string Type, string Value)[][] parts)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            foreach (var part in parts)
            {
                using var set = writer.PushSetOf();
                foreach (var (type, value) in part)
                {
                    using var element = writer.PushSequence();
                    writer.WriteObjectIdentifier(type);
                    writer.WriteCharacterString(kind, value);
                }
            }
        }

        return DistinguishedName.Normalize(new X500DistinguishedName(writer.Encode()));
    }
}
