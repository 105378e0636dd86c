using Bayou.Grains.Sessions;
using Bayou.Hosting;
using Bayou.Records.Encryption;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization.Cloning;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>A start that cannot build a service of its silo ends with the cause. The server runs in this process, since no setting breaks a service.</summary>
public sealed class BrokenServiceTests
{
    private const string Cause = "This service is broken.";

    /// <summary>Services that the server, a grain and Orleans' own calls need.</summary>
    [Theory]
    [InlineData(typeof(SessionDirectory))]
    [InlineData(typeof(PayloadCipher))]
    [InlineData(typeof(IDeepCopier<bool>))]
    public async Task Start_FailsWithTheCause(Type service)
    {
        using var directory = new TemporaryDirectory();
        var loaded = Loading.LoadText($$"""
            listen: "127.0.0.1:-1"
            jetstream { store_dir: "{{directory.Path.Replace('\\', '/')}}" }
            """);
        var broken = new ServerFeature(
            "Test", AddToSilo: (silo, _, _) => silo.Services.AddSingleton(service, static object (_) => throw new InvalidOperationException(Cause)));
        await using var server = new BayouServer(Loading.Valid(loaded), loaded, NullLoggerFactory.Instance, [broken]);
        var cancellation = TestContext.Current.CancellationToken;

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => server.StartAsync(cancellation).WaitAsync(Timeouts.Long, cancellation));

        Assert.Equal(Cause, failure.GetBaseException().Message);
    }
}
