using System.Text;
using Bayou.Records;

namespace Bayou.Gateway.Settings;

/// <summary>The births of Sparkplug B, and the subjects under which the server repeats them as certificates.</summary>
internal static class BirthCertificates
{
    private const string Prefix = "$sparkplug.certificates.";

    /// <summary>The topics <c>spBv1.0/group/NBIRTH/node</c> and <c>spBv1.0/group/DBIRTH/node/device</c>.</summary>
    private static readonly string[] Births = ["spBv1//0.*.NBIRTH.*", "spBv1//0.*.DBIRTH.*.*"];

    public static bool IsBirth(ReadOnlySpan<byte> subject) => subject.StartsWith("spBv1//0."u8)
        && (Wildcards.MatchesStored("*.*.NBIRTH.*"u8, subject) || Wildcards.MatchesStored("*.*.DBIRTH.*.*"u8, subject));

    /// <summary>The subject of the certificate of a birth.</summary>
    public static byte[] SubjectOf(ReadOnlySpan<byte> birth) => [.. Encoding.ASCII.GetBytes(Prefix), .. birth];

    /// <summary>The entries for the certificates of the births that an entry of a permission names, each with the same queue group.</summary>
    public static IEnumerable<string> TranslateEntry(string entry) =>
        entry.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) is not [var pattern, .. var group] ? []
        : Births.Select(birth => Wildcards.Intersect(pattern, birth)).OfType<string>().Select(static births => Prefix + births)
            .Where(certificates => !Wildcards.Covers(pattern, certificates)).Select(certificates => string.Join(' ', [certificates, .. group]));
}
