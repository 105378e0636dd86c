using Bayou.Silo;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class PartialStartTests
{
    /// <summary>The program would crash, with the wrong exit code and without removing the store of its failed start.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task StopThatOutlastsTheHostsLimit_IsGivenUp(int stuckCount)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromMilliseconds(1));
        for (var added = 0; added < stuckCount; added++)
        {
            builder.Services.AddSingleton<IHostedService>(new StuckService());
        }

        using var server = builder.Build();
        await server.StartAsync(TestContext.Current.CancellationToken);

        Assert.Null(await Record.ExceptionAsync(() => ServerProcess.StopPartlyStartedAsync(server, TimeProvider.System)));
    }

    [Fact]
    public async Task ServiceThatHasFailed_DoesNotCrashTheStop()
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        using var service = new FailingService();
        builder.Services.AddSingleton<IHostedService>(service);
        using var server = builder.Build();
        var stopping = server.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        await server.StartAsync(TestContext.Current.CancellationToken);
        service.Work.SetException(new IOException("The disk is gone."));
        await Task.Delay(Timeout.Infinite, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Assert.Null(await Record.ExceptionAsync(() => ServerProcess.StopPartlyStartedAsync(server, TimeProvider.System)));
    }

    private sealed class FailingService : BackgroundService
    {
        public TaskCompletionSource Work { get; } = new();

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Work.Task;
    }

    private sealed class StuckService : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => new TaskCompletionSource().Task.WaitAsync(cancellationToken);
    }
}
