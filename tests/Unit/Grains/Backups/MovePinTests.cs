using System.Reflection;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.RegionMoves;
using Bayou.Grains.RegionMoves.Wire;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Backups;

/// <summary>The old home of a stream that moves reads each round of copying from a pin.</summary>
public sealed class MovePinTests
{
    private const string Move = "move";

    [Theory]
    [InlineData(false, "1 2 3")]
    [InlineData(true, "1 3")]
    public async Task Round_HasWhatTheStreamHadAtItsStart_UnlessThePinIsLost(bool losesPin, string sequences)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.2", "s.3");
        var home = new OldHome(fixture.Host, Cluster.Of<IGrainFactory>(fixture), Cluster.Of<IOtherHomes>(fixture), TimeProvider.System);
        var extent = (await home.AnswerAsync("west", new MoveRequest { Stream = "S", Move = Move, Look = new Look() })).Extent;
        await fixture.RemoveAsync(2, "deleted");
        Assert.True(!losesPin || fixture.Host.Pins.Release(Move));

        var page = (await home.AnswerAsync("west", new MoveRequest { Stream = "S", Move = Move, Read = new Read { Until = extent.Last } })).Page;

        Assert.Equal(sequences, string.Join(' ', page.Messages.Select(static message => message.Sequence)));
        Assert.Equal(0, fixture.Host.Pins.Count);
    }

    /// <summary>Stands for the grains and the other clusters, and passes their reads to the stream of a fixture.</summary>
    public class Cluster : DispatchProxy
    {
        private ConsumerFixture _fixture = null!;

        internal static T Of<T>(ConsumerFixture fixture) => (T)(object)Of(typeof(T), fixture);

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var channel = _fixture.Channel;
            return (targetMethod!.Name, args) switch
            {
                (nameof(IOtherHomes.FindObstacle), _) => null,
                (nameof(IStreamsGrain.FindAsync), _) =>
                    Task.FromResult<StreamSettings?>(channel.Stream! with { Move = new StreamMove { Id = Move, Cluster = "west" } }),
                (nameof(IStreamGrain.InspectAsync), [StreamQuestion question]) => channel.QueryAsync(_ => Inspect(question)),
                (nameof(IChannelGrain.ReadPinnedAsync), [string pin, ulong after]) => _fixture.Host.Pins.ReadExcerptAsync(pin, channel.Group, after),
                (nameof(IStreamGrain.CopyAsync), [ExcerptRequest request]) => Task.FromResult<StreamExcerpt?>(StreamExcerpts.Read(channel, request.After, [])),
                _ => Of(targetMethod.ReturnType, _fixture),
            };
        }

        private static Cluster Of(Type type, ConsumerFixture fixture)
        {
            var proxy = (Cluster)Create(type, typeof(Cluster));
            proxy._fixture = fixture;
            return proxy;
        }

        private StreamStats? Inspect(StreamQuestion question)
        {
            if (question.Pin is { } pin)
            {
                _fixture.Host.Pins.PinSnapshot(pin, _fixture.Channel);
            }

            return new StreamStats { Messages = 3, Bytes = 0, FirstSequence = 1, LastSequence = 3 };
        }
    }
}
