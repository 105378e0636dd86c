using Bayou.Grains.Interfaces;
using Orleans.Concurrency;

namespace Bayou.Grains.Administration;

/// <summary>Passes the requests of a gateway to the pages of this server.</summary>
[Reentrant]
[GrainType("page")]
public sealed class PageGrain(IPageService pages) : Grain, IPageGrain
{
    /// <summary>Longer than an answer or a restore may pause.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromMinutes(2);

    public Task<AnswerPart?> ReadAsync(Guid answer, ClientRequest? request)
    {
        DelayDeactivation(Life);
        return pages.ReadAsync(answer, request);
    }
}
