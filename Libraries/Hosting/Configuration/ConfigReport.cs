using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration;

/// <summary>Errors and warnings of a configuration. Nothing stops at the first mistake: an operator sees all of them at once.</summary>
internal sealed class ConfigReport
{
    private readonly List<ConfigDiagnostic> _errors = [];
    private readonly List<ConfigDiagnostic> _warnings = [];
    private readonly List<ConfigDiagnostic> _withoutEffect = [];
    private readonly List<(ConfigDiagnostic Setting, string Instead)> _unprotected = [];
    private readonly Dictionary<string, SourceLocation> _locations = new(StringComparer.Ordinal);

    public IReadOnlyList<ConfigDiagnostic> Errors => _errors;

    public IReadOnlyList<ConfigDiagnostic> Warnings => _warnings;

    /// <summary>Settings that are known, were set, and do nothing yet. The message is the setting's name.</summary>
    public IReadOnlyList<ConfigDiagnostic> WithoutEffect => _withoutEffect;

    /// <summary>
    /// Unsupported settings that ask for protection, each with an alternative for the operator. Ignoring them would leave open what the operator closed.
    /// </summary>
    public IReadOnlyList<(ConfigDiagnostic Setting, string Instead)> Unprotected => _unprotected;

    public void AddError(SourceLocation location, string message) => _errors.Add(new(location, message));

    public void AddWarning(SourceLocation location, string message) => _warnings.Add(new(location, message));

    public void AddWithoutEffect(SourceLocation location, string name) => _withoutEffect.Add(new(location, name));

    public void AddUnprotected(SourceLocation location, string name, string instead) => _unprotected.Add((new(location, name), instead));

    /// <summary>Remembers where a setting got its value, so that a rule about several settings can name the place.</summary>
    public void SetLocation(string path, SourceLocation location) => _locations[path] = location;

    /// <summary>Where a setting got its value last; <see cref="SourceLocation.None"/> for a default.</summary>
    public SourceLocation LocationOf(string path) => _locations.GetValueOrDefault(path, SourceLocation.None);
}

/// <summary>Something to tell the operator about a setting, with the place where it stands.</summary>
internal readonly record struct ConfigDiagnostic(SourceLocation Location, string Message)
{
    public override string ToString() => Location.Source.Length == 0 ? Message : $"{Location}: {Message}";
}
