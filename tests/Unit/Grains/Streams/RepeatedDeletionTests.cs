using System.Reflection;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Replicas;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>A stream is deleted, the answer is lost, and a client creates a stream of that name before the deletion could be repeated.</summary>
public sealed class RepeatedDeletionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task NewStreamOfTheSameName_Stays(bool isOlderServer)
    {
        using var store = SiloStore.Open(new MemoryDisk(), new StorageOptions(), static exception => Assert.Fail($"{exception}"));
        var options = new StreamingOptions();
        await using var host = new ReplicaHost(
            store, options, new ReplicationOptions(), ClusterSettings.Alone, ReplicaEnvironment.Of(network: null, TimeProvider.System),
            NullLogger<ReplicaHost>.Instance, static exception => Assert.Fail($"{exception}"));
        host.Start();
        await host.ReadyAsync(TestContext.Current.CancellationToken);
        var grains = Fake.Of<IGrainFactory>(static (_, _) => Fake.Of<IChannelGrain>(static (_, _) => Task.FromResult(ChannelChange.None)));
        var streams = new StreamsGrain(
            host, grains, options, TimeProvider.System, application: null!, cluster: null!, silos: null!, NullLogger<StreamsGrain>.Instance);
        var settings = new StreamSettings { Name = "S", Subjects = ["old"], Replicas = 1 };
        Assert.Equal(StreamOutcome.Done, (await streams.CreateAsync(settings)).Outcome);
        var isAnswerLost = false;

        // An older server does not read the arguments that were added since.
        var deletion = StreamDeletion.DeleteAsync(
            () => Fake.Of<IStreamsGrain>((method, arguments) => method == nameof(IStreamsGrain.FindAsync)
                ? streams.FindAsync("S", !isOlderServer && (bool)arguments[1]!)
                : DeleteAsync(isOlderServer ? 0 : (ulong)arguments[1]!)),
            "S",
            TimeProvider.System);

        Assert.Equal(isOlderServer, await Record.ExceptionAsync(() => deletion) is SiloUnavailableException);
        Assert.Equal(["new"], (await streams.FindAsync("S"))?.Subjects ?? []);

        async Task<StreamChange> DeleteAsync(ulong group)
        {
            var change = await streams.DeleteAsync("S", group);
            if (isAnswerLost)
            {
                return change;
            }

            isAnswerLost = true;
            Assert.Equal(StreamOutcome.Done, (await streams.CreateAsync(settings with { Subjects = ["new"] })).Outcome);
            throw new SiloUnavailableException();
        }
    }

    [Fact]
    public async Task Deletion_TellsTheTimeThatItsRequestHasLeft()
    {
        var (time, told) = (new FakeTimeProvider(), default(object));
        using var deadline = RequestDeadline.Begin(TimeSpan.FromSeconds(10), time);
        await StreamDeletion.DeleteAsync(() => Fake.Of<IStreamsGrain>(Answer), "S", time);
        Assert.Equal(TimeSpan.FromSeconds(6), told);

        object Answer(string method, object?[] arguments)
        {
            if (method == nameof(IStreamsGrain.FindAsync))
            {
                time.Advance(TimeSpan.FromSeconds(4));
                return Task.FromResult<StreamSettings?>(new StreamSettings { Name = "S", Group = 1 });
            }

            told = arguments[^1];
            return Task.FromResult(new StreamChange(StreamOutcome.Done));
        }
    }

    /// <summary>An interface whose calls go to a function, with the name of the method.</summary>
    public class Fake : DispatchProxy
    {
        private Func<string, object?[], object>? _answer;

        public static T Of<T>(Func<string, object?[], object> answer)
            where T : class
        {
            var proxy = Create<T, Fake>();
            ((Fake)(object)proxy)._answer = answer;
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => _answer!(targetMethod!.Name, args!);
    }
}
