using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration;

/// <summary>Errors and warnings of a configuration. Nothing stops at the first mistake: an operator sees all of them at once.</summary>
internal sealed class ConfigReport
{
    private readonly List<ConfigDiagnostic> _errors = [];
    private readonly List<ConfigDiagnostic> _warnings = [];
    private readonly List<ConfigDiagnostic> _withoutEffect = [];
    private readonly List<(ConfigDiagnostic Setting, string Instead)> _unprotected = [];
    private readonly Dictionary<string, ConfigOrigin> _origins = new(StringComparer.Ordinal);

    public IReadOnlyList<ConfigDiagnostic> Errors => _errors;

    public IReadOnlyList<ConfigDiagnostic> Warnings => _warnings;

    /// <summary>Settings that are known, were set, and do nothing yet. The message is the setting's name.</summary>
    public IReadOnlyList<ConfigDiagnostic> WithoutEffect => _withoutEffect;

    /// <summary>
    /// Unsupported settings that ask for protection, each with an alternative for the operator. Ignoring them would leave open what the operator closed.
    /// </summary>
    public IReadOnlyList<(ConfigDiagnostic Setting, string Instead)> Unprotected => _unprotected;

    public void AddError(ConfigOrigin origin, string message) => _errors.Add(new(origin, message));

    public void AddWarning(ConfigOrigin origin, string message) => _warnings.Add(new(origin, message));

    public void AddWithoutEffect(ConfigOrigin origin, string name) => _withoutEffect.Add(new(origin, name));

    public void AddUnprotected(ConfigOrigin origin, string name, string instead) => _unprotected.Add((new(origin, name), instead));

    /// <summary>Remembers where a setting got its value, so that a rule about several settings can name the place.</summary>
    public void SetOrigin(string path, ConfigOrigin origin) => _origins[path] = origin;

    /// <summary>Where a setting got its value last; <see cref="ConfigOrigin.None"/> for a default.</summary>
    public ConfigOrigin OriginOf(string path) => _origins.GetValueOrDefault(path, ConfigOrigin.None);
}

/// <summary>Something to tell the operator about a setting, with the place where it stands.</summary>
internal readonly record struct ConfigDiagnostic(ConfigOrigin Origin, string Message)
{
    public override string ToString() => Origin.Source.Length == 0 ? Message : $"{Origin}: {Message}";
}
