using System.CommandLine;
using Bayou.Grains.Importing;
using Bayou.Hosting.Configuration;
using Bayou.Storage;
using Bayou.Storage.Disk;

namespace Bayou.Silo.StoreCommands;

/// <summary><c>bayou recover</c>: makes a stopped server a cluster of its own, after most servers of its cluster were lost for good.</summary>
internal static class RecoverCommand
{
    public const string Name = "recover";

    private static readonly Option<bool> ConfirmOption = new("--confirm") { Description = "Do it. Without this, it only says what may be lost." };

    private static Command Command => new(
        Name,
        """
        Make a server a cluster of its own, after most servers of its cluster were lost for good. Stop the server first.

        Add the options that the server is started with: -c or -sc for its configuration, or -dir for its data directory.
        """)
    {
        ConfirmOption,
    };

    /// <summary>Returns the exit code: 0, or 1 for a store that cannot be recovered, or 2 for a wrong command line.</summary>
    public static Task<int> RunAsync(IReadOnlyList<string> arguments, ConfigurationEnvironment environment, TextWriter output, TextWriter error) =>
        StoreCommand.RunAsync(Command, arguments, environment, output, error, (parsed, options) =>
        {
            Recover(options.Streaming.Directory, parsed.GetValue(ConfirmOption), output);
            return Task.CompletedTask;
        });

    private static void Recover(string directory, bool isConfirmed, TextWriter output)
    {
        using var store = Open(directory);
        var survivor = new SurvivorStore(store);
        if (survivor.Lost.Count > 0)
        {
            output.WriteLine($"Servers that are given up for good: {string.Join(", ", survivor.Lost)}. Their data directories must never be used again.");
        }
        else if (survivor.Channels.All(static channel => channel.Survival == Survival.Whole))
        {
            output.WriteLine("This server is a cluster of its own already.");
            return;
        }

        List("Kept whole", Survival.Whole);
        List("Kept, but the newest messages and acks may be missing, and their sequences are then given again", Survival.MayLackNewest);
        List("Kept up to where the journal is damaged; later messages and acks are LOST", Survival.CutShort);
        List("LOST, since a file of their messages is damaged; the files are moved to the folder quarantine", Survival.Unreadable);
        List("LOST, since this server has no replica", Survival.Elsewhere);
        output.WriteLine("Streams, consumers and sessions that were made or deleted while this server was away are not known here.");
        if (isConfirmed)
        {
            survivor.Write();
        }

        output.WriteLine(isConfirmed
            ? "Done. Start this server; servers with empty data directories join it and get their replicas."
            : "Nothing was given up yet. Copy the data directory to a safe place, then add --confirm.");

        void List(string heading, Survival survival)
        {
            if (survivor.Channels.Where(one => one.Survival == survival).Select(static one => one.Name).ToList() is { Count: > 0 } names)
            {
                output.WriteLine($"{heading}: {string.Join(", ", names)}");
            }
        }
    }

    private static SiloStore Open(string directory)
    {
        var disk = Directory.Exists(directory) ? new RealDisk(directory) : null;
        if (disk is null || !SiloStore.Exists(disk))
        {
            disk?.Dispose();
            throw new IOException($"There is no store in {Path.GetFullPath(directory)}.");
        }

        // A write that fails throws. One damaged channel must not keep the others from being recovered.
        return SiloStore.Open(disk, new StorageOptions(), static _ => { }, policy: DamagePolicy.Report);
    }
}
