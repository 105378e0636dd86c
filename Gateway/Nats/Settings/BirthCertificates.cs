using System.Text;
using Bayou.Records;

namespace Bayou.Gateway.Settings;

/// <summary>The births of Sparkplug B, and the subjects under which the server repeats them as certificates.</summary>
internal static class BirthCertificates
{
    private const string Prefix = "$sparkplug.certificates.";

    private static readonly string[] Births = [Encoding.ASCII.GetString(NodeBirths), Encoding.ASCII.GetString(DeviceBirths)];

    /// <summary>The topics <c>spBv1.0/group/NBIRTH/node</c> and <c>spBv1.0/group/DBIRTH/node/device</c>.</summary>
    private static ReadOnlySpan<byte> NodeBirths => "spBv1//0.*.NBIRTH.*"u8;

    private static ReadOnlySpan<byte> DeviceBirths => "spBv1//0.*.DBIRTH.*.*"u8;

    public static bool IsBirth(ReadOnlySpan<byte> subject) =>
        subject.StartsWith("spBv1"u8) && (Wildcards.MatchesStored(NodeBirths, subject) || Wildcards.MatchesStored(DeviceBirths, subject));

    /// <summary>The subject of the certificate of a birth.</summary>
    public static byte[] SubjectOf(ReadOnlySpan<byte> birth) => [.. Encoding.ASCII.GetBytes(Prefix), .. birth];

    /// <summary>The entries for the certificates of the births that an entry of a permission names, each with the same queue group.</summary>
    public static IEnumerable<string> TranslateEntry(string entry) =>
        SubjectPermissions.WordsOf(entry) is not [var pattern, .. var group] ? []
        : Births.Select(birth => Wildcards.Intersect(pattern, birth)).OfType<string>().Select(static births => Prefix + births)
            .Where(certificates => !Wildcards.Covers(pattern, certificates)).Select(certificates => string.Join(' ', [certificates, .. group]));
}
