using Bayou.Workloads;

namespace Bayou.Worlds.Processes;

/// <summary>Worlds on real processes. A seed repeats their sites and workloads there, but not their timing.</summary>
internal static class ProcessWorld
{
    /// <summary>Runs a world, and returns it when its processes and files are gone.</summary>
    /// <param name="options">The world.</param>
    /// <param name="listen">May set the listeners of the story before it begins.</param>
    public static async Task<World> RunAsync(WorldOptions options, Action<Story> listen)
    {
        await using var stage = new ProcessStage();
        return await stage.RunAsync(async _ =>
        {
            var world = new World(stage, options);
            listen(world.Story);
            await world.RunAsync();
            return world;
        });
    }
}
