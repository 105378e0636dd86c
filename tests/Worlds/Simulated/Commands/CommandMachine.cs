using Bayou.Simulation.Disk;
using Bayou.Storage;

namespace Bayou.Worlds.Simulated.Commands;

/// <summary>A server's machine, as a command that runs on it sees it.</summary>
/// <param name="ConfigurationPath">Path of the configuration file, which the command gets with <c>-c</c>.</param>
/// <param name="Configuration">Text of that file.</param>
/// <param name="Disk">Its root is the store's directory.</param>
internal sealed record CommandMachine(string ConfigurationPath, string Configuration, VirtualDisk Disk)
{
    /// <summary>Sizes of a new store. By default those of the real command.</summary>
    public StorageOptions Storage { get; init; } = new();
}
