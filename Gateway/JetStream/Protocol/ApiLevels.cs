using System.Buffers.Text;
using System.Globalization;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>The level of the API: the header by which a client asks for one, and the metadata in which answers name it.</summary>
internal static class ApiLevels
{
    public const string RequiredHeader = "Nats-Required-Api-Level:";

    private const string LevelKey = "_nats.level";
    private const string RequiredKey = "_nats.req.level";
    private const string VersionKey = "_nats.ver";

    /// <summary>Whether a message requires a level that this server lacks, or one that is not a number.</summary>
    public static bool AreTooLow(ReadOnlySpan<byte> headers) => HeaderBlock.Find(headers, "Nats-Required-Api-Level"u8) is { IsEmpty: false } value
        && !(Utf8Parser.TryParse(value, out long level, out var length) && length == value.Length && level <= ServerIdentity.ApiLevel);

    /// <summary>Adds the server's keys to the metadata of a configuration that needs a level.</summary>
    public static IReadOnlyDictionary<string, string>? Show(IReadOnlyDictionary<string, string>? metadata, int required) => Optional.Of(
        new Dictionary<string, string>(metadata ?? new Dictionary<string, string>(), StringComparer.Ordinal)
        {
            [LevelKey] = ServerIdentity.ApiLevel.ToString(CultureInfo.InvariantCulture),
            [RequiredKey] = required.ToString(CultureInfo.InvariantCulture),
            [VersionKey] = ServerIdentity.NatsVersion,
        });

    /// <summary>Removes those keys: clients send back what they were shown, and that must not count as a change.</summary>
    public static IReadOnlyDictionary<string, string>? Hide(IReadOnlyDictionary<string, string>? metadata) =>
        Optional.Of(metadata?.Where(static pair => pair.Key is not (LevelKey or RequiredKey or VersionKey)).ToDictionary(StringComparer.Ordinal));
}
