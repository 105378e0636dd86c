using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Stores;
using Bayou.Hosting.Takeover;
using Bayou.Import;
using Bayou.Import.JetStream;

namespace Bayou.Silo.StoreCommands;

/// <summary><c>bayou import</c> for the directory of a nats-server: what a first start does by itself.</summary>
internal static class NatsImport
{
    /// <param name="import">The command line.</param>
    /// <param name="options">The options of the server that is to run on the new store.</param>
    /// <param name="key">Another key for the files than those of the options; empty for none.</param>
    /// <param name="output">Takes the report.</param>
    public static async Task RunAsync(ImportArguments import, ServerOptions options, string key, TextWriter output)
    {
        List<IStoreFiles> files =
        [
            .. import.Directories.Select(from => StoreTakeover.FindFiles(from, options) ?? throw new SourceException($"{from} has no streams of nats-server."))
                .DistinctBy(static found => found.Name),
        ];
        var jetStream = options.Gateway.JetStream;
        options = options with
        {
            Gateway = options.Gateway with { JetStream = key.Length > 0 ? jetStream with { PreviousKey = key } : jetStream },
            Takeover = options.Takeover with { SkipsDamaged = import.SkipDamaged || options.Takeover.SkipsDamaged },
        };
        await using var target = import.DryRun ? null
            : options.Streaming.Store == StoreKind.File ? new StagedStore(options.Streaming.Directory)
            : await ImportTargets.CreateAsync(options);
        var takeover = new StoreTakeover(options, new TakeoverLog(output.WriteLine, output.WriteLine)) { Region = import.Region };
        await takeover.RunAsync(files, target, TakeoverOccasion.Command, CancellationToken.None);
        if (target is null)
        {
            await output.WriteLineAsync("Nothing was written: this was a dry run");
        }
    }
}
