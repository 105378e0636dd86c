namespace Bayou.Gateway.Settings;

/// <summary>The source of the options, which can be read again.</summary>
public interface IConfigurationReload
{
    /// <summary>Reads the options again and applies them. Returns null on success, or else the reason why the server keeps the old ones.</summary>
    string? Reload();
}
