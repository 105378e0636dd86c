using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration;

/// <summary>Errors and warnings of a configuration. Nothing stops at the first mistake: an operator sees all of them at once.</summary>
internal sealed class ConfigReport
{
    private readonly List<ConfigDiagnostic> _errors = [];
    private readonly List<ConfigDiagnostic> _warnings = [];
    private readonly List<ConfigDiagnostic> _withoutEffect = [];
    private readonly List<(ConfigDiagnostic Setting, string Instead)> _unprotected = [];
    private readonly Dictionary<string, SourceLocation> _origins = new(StringComparer.Ordinal);

    public IReadOnlyList<ConfigDiagnostic> Errors => _errors;

    public IReadOnlyList<ConfigDiagnostic> Warnings => _warnings;

    /// <summary>Settings that are known, were set, and do nothing yet. The message is the setting's name.</summary>
    public IReadOnlyList<ConfigDiagnostic> WithoutEffect => _withoutEffect;

    /// <summary>
    /// Unsupported settings that ask for protection, each with an alternative for the operator. Ignoring them would leave open what the operator closed.
    /// </summary>
    public IReadOnlyList<(ConfigDiagnostic Setting, string Instead)> Unprotected => _unprotected;

    public void AddError(SourceLocation origin, string message) => _errors.Add(new(origin, message));

    public void AddWarning(SourceLocation origin, string message) => _warnings.Add(new(origin, message));

    public void AddWithoutEffect(SourceLocation origin, string name) => _withoutEffect.Add(new(origin, name));

    public void AddUnprotected(SourceLocation origin, string name, string instead) => _unprotected.Add((new(origin, name), instead));

    /// <summary>Remembers where a setting got its value, so that a rule about several settings can name the place.</summary>
    public void SetOrigin(string path, SourceLocation origin) => _origins[path] = origin;

    /// <summary>Where a setting got its value last; <see cref="SourceLocation.None"/> for a default.</summary>
    public SourceLocation OriginOf(string path) => _origins.GetValueOrDefault(path, SourceLocation.None);
}

/// <summary>Something to tell the operator about a setting, with the place where it stands.</summary>
internal readonly record struct ConfigDiagnostic(SourceLocation Origin, string Message)
{
    public override string ToString() => Origin.Source.Length == 0 ? Message : $"{Origin}: {Message}";
}
