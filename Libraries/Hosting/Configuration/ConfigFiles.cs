using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;

namespace Bayou.Hosting.Configuration;

/// <summary>
/// The file of the NATS side (<c>-c</c>) and the file of the streaming side (<c>-sc</c>); one that is given alone serves
/// both. The streaming side reads the <c>streaming</c> block of its file or, where there is none, the whole file.
/// </summary>
internal sealed class ConfigFiles
{
    private readonly ConfigMap? _nats;
    private readonly ConfigMap? _streaming;

    private ConfigFiles(ConfigMap? nats, ConfigMap? streaming) => (_nats, _streaming) = (nats, streaming);

    /// <summary>Whether files were given, and have no entry at all.</summary>
    public bool AreEmpty => _nats is { Entries: [] } && _streaming is { Entries: [] };

    /// <summary>Parses the files; syntax errors go to the report.</summary>
    public static ConfigFiles Read(string? natsPath, string? streamingPath, ConfigReadContext context, ConfigReport report)
    {
        var nats = Parse(natsPath ?? streamingPath, context, report);
        var areOne = natsPath is null || streamingPath is null || string.Equals(natsPath, streamingPath, StringComparison.Ordinal);
        return new ConfigFiles(nats, areOne ? nats : Parse(streamingPath, context, report));
    }

    /// <summary>
    /// The variables of a nats-server's file that have the name of a streaming setting, such as <c>DIR</c> or <c>ID</c>. Empty if the file has any other
    /// such setting, since NATS Streaming obeys them.
    /// </summary>
    public IReadOnlyList<ConfigEntry> FindNamesakes() =>
        _nats is not null && ReferenceEquals(_nats, _streaming) && !HasBlock(_nats)
            && FindOfStreaming(_nats).ToList() is var found && found.TrueForAll(static entry => entry.IsUsedAsVariable)
            ? found
            : [];

    /// <summary>Applies the files' settings to the options.</summary>
    /// <param name="options">The options so far.</param>
    /// <param name="reader">Reads the files.</param>
    /// <param name="isOfNatsAlone">Whether one file without a <c>streaming</c> block has no streaming settings.</param>
    public ServerOptions Apply(ServerOptions options, SchemaReader reader, bool isOfNatsAlone = false)
    {
        if (_nats is null || _streaming is null)
        {
            return options;
        }

        if (ReferenceEquals(_nats, _streaming))
        {
            return reader.Read(isOfNatsAlone || HasBlock(_nats) ? RootSchema.Root : RootSchema.Shared, _nats, options);
        }

        options = reader.Read(RootSchema.Root, Except(_nats, RootSchema.Streaming, reader.Report), options);
        reader.IgnoresUnknown = true;
        options = HasBlock(_streaming)
            ? reader.Read(RootSchema.Root, Only(_streaming, RootSchema.Streaming, reader.Report), options)
            : reader.Read(RootSchema.StreamingOnly, _streaming, options);
        reader.IgnoresUnknown = false;
        return options;
    }

    private static bool HasBlock(ConfigMap map) => map.FindIgnoringCase(RootSchema.Streaming) is not null;

    private static IEnumerable<ConfigEntry> FindOfStreaming(ConfigMap map) => map.Entries.SelectMany(entry =>
        (RootSchema.Root.FindName(entry.Key), RootSchema.Shared.FindName(entry.Key)) switch
        {
            (null, not null) => [entry],
            ({ Children: { } own }, { Children: { } both }) when OptionValue.Typed(entry.Value) is ConfigMap block =>
                block.Entries.Where(inner => own.FindName(inner.Key) is null && both.FindName(inner.Key) is not null),
            _ => [],
        });

    /// <summary>Leaves out the block that the other file provides, and warns the operator that it is ignored.</summary>
    private static ConfigMap Except(ConfigMap map, string key, ConfigReport report) =>
        Where(map, entry => !IsNamed(entry, key), entry =>
            report.AddWarning(entry.Location, $"\"{entry.ShownKey}\" is ignored: -sc names another file for it"));

    private static ConfigMap Only(ConfigMap map, string key, ConfigReport report) =>
        Where(map, entry => IsNamed(entry, key), entry =>
            report.AddWarning(entry.Location, $"\"{entry.ShownKey}\" is ignored: -sc reads only the streaming block of a file"));

    private static bool IsNamed(ConfigEntry entry, string key) => string.Equals(entry.Key, key, StringComparison.OrdinalIgnoreCase);

    private static ConfigMap Where(ConfigMap map, Predicate<ConfigEntry> isKept, Action<ConfigEntry> onLeftOut)
    {
        var kept = new ConfigMap();
        foreach (var entry in map.Entries)
        {
            if (isKept(entry))
            {
                kept.Set(entry);
            }
            else if (!entry.IsUsedAsVariable)
            {
                onLeftOut(entry);
            }
        }

        return kept;
    }

    private static ConfigMap? Parse(string? path, ConfigReadContext context, ConfigReport report)
    {
        if (path is null)
        {
            return null;
        }

        try
        {
            return ConfigParser.ParseFile(path, context);
        }
        catch (ConfigSyntaxException failure)
        {
            report.AddError(failure.Location, failure.Message);
            return null;
        }
    }
}
