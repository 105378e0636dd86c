using Bayou.Gateway.JetStream.Protocol;

namespace Bayou.Gateway.JetStream.Rules;

/// <summary>
/// The keys under <c>bayou.</c> that the metadata of one kind of object may have. Any other is refused, or a client that misspells one would believe that it
/// has the feature.
/// </summary>
/// <param name="owner">The kind, as in "a stream".</param>
/// <param name="keys">Its keys.</param>
internal sealed class MetadataKeys(string owner, params MetadataKey[] keys)
{
    private const string Prefix = "bayou.";

    public static readonly MetadataKeys OfStreams = new(
        "a stream",
        MetadataKey.Switch(ChannelMetadataKeys.Capture),
        MetadataKey.Switch(ChannelMetadataKeys.Sender),
        MetadataKey.Switch(ChannelMetadataKeys.Stan),
        MetadataKey.Shown(ChannelMetadataKeys.Channel),
        MetadataKey.Shown(ChannelMetadataKeys.Copying));

    /// <summary>Describes the first wrong key or value; null if there is none.</summary>
    /// <param name="requested">The metadata of a request.</param>
    /// <param name="stored">Those that the object has already. Earlier versions stored any key, and clients send it back with each update.</param>
    public string? FindMistake(IReadOnlyDictionary<string, string>? requested, IReadOnlyDictionary<string, string>? stored = null) => requested?
        .Where(static pair => pair.Key.AsSpan().TrimStart().StartsWith(Prefix, StringComparison.OrdinalIgnoreCase))
        .Where(pair => stored is null || !stored.TryGetValue(pair.Key, out var known) || known != pair.Value)
        .Select(pair => FindMistake(pair.Key, pair.Value ?? ""))
        .FirstOrDefault(static mistake => mistake is not null);

    private string? FindMistake(string name, string value) => Array.Find(keys, key => key.Name == name) switch
    {
        null => $"metadata key \"{name}\" is unknown: {owner} takes {string.Join(", ", keys.Where(static key => !key.IsShown).Select(static key => key.Name))}",
        var key when !key.Accepts(value) => $"metadata key \"{name}\" must be {key.Expected}, not \"{value}\"",
        _ => null,
    };
}

/// <summary>A key under <c>bayou.</c>.</summary>
/// <param name="Name">The whole key.</param>
/// <param name="Expected">Its values in words, to follow "must be".</param>
/// <param name="Accepts">Whether a value is one of them.</param>
internal sealed record MetadataKey(string Name, string Expected, Func<string, bool> Accepts)
{
    /// <summary>Whether the server sets the key. Clients only send it back, so errors do not offer it.</summary>
    public bool IsShown { get; private init; }

    public static MetadataKey Switch(string name) => new(name, "on or off", static value => value is "on" or "off" or "true" or "false");

    public static MetadataKey Shown(string name) => new(name, "", static _ => true) { IsShown = true };
}
