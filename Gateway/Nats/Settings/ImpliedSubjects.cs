using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.Settings;

/// <summary>Extends permissions to the subjects that the server chooses for what they name.</summary>
internal static class ImpliedSubjects
{
    public static SubjectPermissions AddTo(SubjectPermissions permissions) =>
        new() { Allow = AddToAllowed(permissions.Allow), Deny = AddToDenied(permissions.Deny) };

    public static IReadOnlyList<string> AddToAllowed(IReadOnlyList<string> entries) => Join(entries, entries.SelectMany(LongAckSubjects.TranslatePattern));

    /// <summary>
    /// A certificate has the payload of its birth, and the stream of retained values takes one under a prefix. Who may not have or send the one may not have
    /// or send the other.
    /// </summary>
    public static IReadOnlyList<string> AddToDenied(IReadOnlyList<string> entries) => Join(
        entries,
        entries.SelectMany(LongAckSubjects.TranslatePattern).Concat(entries.SelectMany(BirthCertificates.TranslateEntry))
            .Concat(entries.Where(CanBeRetained).Select(static entry => ServerStreams.MqttRetainedPrefix + entry)));

    private static bool CanBeRetained(string entry) => entry is not ['>', ..] && !entry.StartsWith("$MQTT.", StringComparison.Ordinal);

    private static string[] Join(IReadOnlyList<string> entries, IEnumerable<string> implied) =>
        [.. entries, .. implied.Except(entries, StringComparer.Ordinal)];
}
