namespace Bayou.Gateway;

/// <summary>The place where the options come from, and can be read once more.</summary>
public interface IConfigurationReload
{
    /// <summary>Reads the options again and applies them. Returns null on success, or else the reason why the server keeps the old ones.</summary>
    string? Reload();
}
