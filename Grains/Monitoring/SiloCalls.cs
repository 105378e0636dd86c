using Bayou.Grains.Interfaces;
using Bayou.Grains.Replicas;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Monitoring;

/// <summary>Calls several silos with a time limit. Silos that do not answer are noted, and the other answers are still returned.</summary>
public sealed partial class SiloCalls(ReplicaHost host, IGrainFactory grains, TimeProvider time, ILogger<SiloCalls> logger)
{
    /// <summary>This silo's name among its peers.</summary>
    public string Own => host.Services.Peers.Current.OwnName;

    /// <summary>Longer than a silo under load needs, and short enough for an operator who waits for the answer.</summary>
    private TimeSpan Timeout => CallTimes.Of(time).StepTimeout;

    /// <summary>Has the silos that are up record their tags in the metadata, and waits until this one knows them. Needs the level of placements.</summary>
    public async Task GatherTagsAsync()
    {
        var servers = host.Services.Peers.Current.Silos.Values.Select(static silo => silo.Name).Except(host.AbsentPeers, StringComparer.Ordinal);
        await AskAsync(servers, [], TellOwnAsync, static (_, silo) => silo.TellTagsAsync());
        await host.Metadata.PassBarrierAsync();

        async Task<bool> TellOwnAsync(string _)
        {
            await host.TellTagsAsync();
            return true;
        }
    }

    /// <summary>The answers by the names of the silos; those that did not answer go to <paramref name="unanswered"/>.</summary>
    public async Task<Dictionary<string, T>> AskAsync<T>(
        IEnumerable<string> silos, ICollection<string> unanswered, Func<string, Task<T>> askOwn, Func<string, ISiloGrain, Task<T>> ask)
    {
        var answers = await Task.WhenAll(silos.Distinct(StringComparer.Ordinal).Select(async silo => silo == Own
            ? (Silo: silo, HasAnswered: true, Answer: await askOwn(silo))
            : await TryAskAsync(silo, ask)));
        foreach (var (silo, _, _) in answers.Where(answer => !answer.HasAnswered))
        {
            unanswered.Add(silo);
        }

        return answers.Where(answer => answer.HasAnswered).ToDictionary(answer => answer.Silo, answer => answer.Answer);
    }

    private async Task<(string Silo, bool HasAnswered, T Answer)> TryAskAsync<T>(string silo, Func<string, ISiloGrain, Task<T>> ask)
    {
        try
        {
            // A grain call may wait for Orleans to find out that a silo is gone.
            return (silo, true, await ask(silo, grains.GetGrain<ISiloGrain>(silo)).WaitAsync(Timeout, time));
        }
        catch (Exception exception)
        {
            // A silo of an earlier version does not know the question, and Orleans may have no exception of its own for that.
            LogNotAnswered(exception, silo);
            return (silo, false, default!);
        }
    }

    [LoggerMessage(2015, LogLevel.Debug, "Server {Silo} did not answer a question")]
    private partial void LogNotAnswered(Exception exception, string silo);
}
