using System.IO.Pipelines;
using Bayou.Grains.Backups;

namespace Bayou.Silo.BackupPlaces;

/// <summary>A generation as one backup to read from. Its pieces are fetched while it is read.</summary>
internal static class GenerationStream
{
    public static Stream Open(SavedGeneration generation, bool isStateFirst)
    {
        var pipe = new Pipe();
        _ = Task.Run(() => FillAsync(generation, pipe.Writer, isStateFirst));
        return pipe.Reader.AsStream();
    }

    private static async Task FillAsync(SavedGeneration generation, PipeWriter pipe, bool isStateFirst)
    {
        try
        {
            await generation.WriteAsync(pipe.AsStream(leaveOpen: true), isStateFirst, CancellationToken.None);
            await pipe.CompleteAsync();
        }
        catch (Exception exception)
        {
            // The reader gets it.
            await pipe.CompleteAsync(exception);
        }
    }
}
