using Microsoft.Extensions.Hosting;

namespace Bayou.Hosting.Embedded;

/// <summary>Lifetime of a server whose application says when it starts and stops.</summary>
internal sealed class EmbeddedLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
