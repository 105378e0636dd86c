using System.Reflection;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>A loader of a copy, for a move or a live migration. The copy has group 7.</summary>
public sealed class StreamLoaderTests
{
    private static readonly StreamSettings Open = new() { Name = "S", Channel = "*S", Subjects = ["s"], Created = 1 };
    private static readonly StreamSettings Copy = Open.ForMove();
    private static readonly ConsumerSettings Consumer = new() { Name = "c", Protocol = 0, Created = 1, Start = ConsumerStart.Sequence, StartAfter = 5 };

    private readonly OneStream _target = new();
    private readonly IGrainFactory _grains = DispatchProxy.Create<IGrainFactory, Finder>();

    public StreamLoaderTests() => ((Finder)_grains).Find = () => _target.Stream;

    [Fact]
    public async Task Copy_IsCheckedWithItsSubjectsAndItsBytes_BeforeItIsCreated()
    {
        var loader = new StreamLoader(_target, _grains, TimeProvider.System, Open);
        await Assert.ThrowsAsync<InvalidDataException>(() => loader.BeginCopyAsync(Copy, bytes: 11, room: 10));
        _target.TakenSubject = "s";
        Assert.Equal(StreamOutcome.SubjectsTaken, (await loader.BeginCopyAsync(Copy, bytes: 10, room: 10)).Outcome);
        Assert.Null(_target.Stream);

        _target.TakenSubject = "other";
        Assert.Equal(StreamOutcome.Done, (await loader.BeginCopyAsync(Copy, bytes: 10, room: 10)).Outcome);
        Assert.Equal(StreamPhase.Migrating, _target.Stream!.Phase);
    }

    [Theory]
    [InlineData("the same", true)]
    [InlineData("in another group", false)]
    [InlineData("opened by another loader", false)]
    public async Task Deletion_SparesAllButTheClosedCopy(string meanwhile, bool isDeleted)
    {
        _target.Stream = Copy with { Group = 7 };
        var loader = await StreamLoader.TryResumeAsync(_target, _grains, TimeProvider.System, Copy);
        _target.Stream = meanwhile switch
        {
            "in another group" => Copy with { Group = 8 },
            "opened by another loader" => Open with { Group = 7 },
            _ => _target.Stream,
        };
        Assert.Equal(isDeleted, await loader!.AbortAsync());
        Assert.Equal(isDeleted, _target.Stream is null);
    }

    [Fact]
    public async Task CopyThatIsOpenOrOfAnotherStream_IsNotTakenUp()
    {
        foreach (var found in (StreamSettings?[])[null, Open, Copy with { Created = 2 }, Copy with { IsArriving = true }])
        {
            _target.Stream = found;
            Assert.Null(await StreamLoader.TryResumeAsync(_target, _grains, TimeProvider.System, Copy));
        }
    }

    [Fact]
    public async Task Opening_SparesAStreamThatHasTakenTheName()
    {
        _target.Stream = Copy with { Group = 8 };
        await Assert.ThrowsAsync<InvalidDataException>(() => StreamLoader.Resume(_target, _grains, TimeProvider.System, Copy, group: 7).OpenAsync(Open));
        Assert.Equal(StreamPhase.Migrating, _target.Stream.Phase);
    }

    /// <summary>Two commands may finish one live copy. An open stream of interest drops the messages of a consumer that is deleted.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CopyThatAnotherLoaderHasOpened_KeepsItsConsumersAndSources_AndStaysOpen(bool isOpened)
    {
        var loader = StreamLoader.Resume(_target, _grains, TimeProvider.System, Copy, group: 7);
        _target.Stream = (isOpened ? Open : Copy) with { Group = 7 };
        var consumer = await Record.ExceptionAsync(() => loader.CarryConsumerOverAsync(Consumer));
        var sources = await Record.ExceptionAsync(() => loader.PutSourcesAsync([]));
        var change = await Record.ExceptionAsync(() => loader.ChangeAsync(Copy));

        Assert.Equal(isOpened ? [] : ["PutConsumerAsync", "RestoreSourcesAsync"], ((Finder)_grains).Changes);
        Assert.Equal(isOpened ? StreamPhase.Open : StreamPhase.Migrating, _target.Stream.Phase);
        Assert.All([consumer, sources, change], refusal => Assert.Equal(isOpened, refusal is InvalidDataException));
    }

    /// <summary>The copy's consumer was created at the time 1, and stands behind message 5.</summary>
    [Theory]
    [InlineData(1, 4UL, "PutConsumerAsync")]
    [InlineData(1, 5UL, "PutConsumerAsync")]
    [InlineData(1, 6UL, "PutConsumerAsync ResetConsumerAsync")]
    [InlineData(2, 5UL, "")]
    public async Task ConsumerOfAnotherLoader_IsOnlyMovedOn(long created, ulong after, string changes)
    {
        _target.Stream = Copy with { Group = 7 };
        var loader = StreamLoader.Resume(_target, _grains, TimeProvider.System, Copy, group: 7);
        var refusal = await Record.ExceptionAsync(() => loader.CarryConsumerOverAsync(Consumer with { Created = created, StartAfter = after }));

        Assert.Equal((changes, created != 1), (string.Join(' ', ((Finder)_grains).Changes), refusal is InvalidDataException));
    }

    /// <summary>A leader of an older version answers as this one does.</summary>
    [Fact]
    public async Task ConsumerWhoseLeaderDoesNotConfirmItsProgress_IsRefused()
    {
        _target.Stream = Copy with { Group = 7 };
        var loader = StreamLoader.Resume(_target, _grains, TimeProvider.System, Copy, group: 7);
        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => loader.CarryConsumerOverAsync(Consumer with { StartProgress = [22, 2] }));
        Assert.Contains("has not got its pending messages", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Stands for the grain factory, the grain of all streams, and the stream's leader.</summary>
    public class Finder : DispatchProxy
    {
        internal Func<StreamSettings?> Find { get; set; } = static () => null;

        internal List<string> Changes { get; private set; } = [];

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name == nameof(IStreamsGrain.FindAsync))
            {
                return Task.FromResult((bool)args![1]! ? Find() : throw new InvalidOperationException("The loader needs the group."));
            }

            if (targetMethod.Name == nameof(IChannelGrain.PurgeAsync))
            {
                return Task.FromResult(new ChannelChange { Outcome = ChannelChangeOutcome.Done });
            }

            if (targetMethod.Name == nameof(IStreamGrain.InspectConsumersAsync))
            {
                return Task.FromResult<ConsumerStats[]?>([new ConsumerStats { Settings = Consumer, LastDelivered = Consumer.StartAfter }]);
            }

            if (targetMethod.DeclaringType == typeof(IStreamGrain))
            {
                Changes.Add(targetMethod.Name);
                return targetMethod.ReturnType == typeof(Task<bool?>)
                    ? Task.FromResult<bool?>(true)
                    : Task.FromResult<ConsumerChange?>(new ConsumerChange(ConsumerOutcome.Done));
            }

            var grain = (Finder)Create(targetMethod.ReturnType, typeof(Finder));
            (grain.Find, grain.Changes) = (Find, Changes);
            return grain;
        }
    }

    private sealed class OneStream : ILoadTarget
    {
        public StreamSettings? Stream { get; set; }

        public string TakenSubject { get; set; } = "";

        public string KeyOf(string name) => name;

        public Task<StreamChange> CheckNewAsync(StreamSettings stream) =>
            Task.FromResult(new StreamChange(stream.Subjects.Contains(TakenSubject) ? StreamOutcome.SubjectsTaken : StreamOutcome.Done));

        public Task<StreamChange> CreateAsync(StreamSettings stream) => Task.FromResult(new StreamChange(StreamOutcome.Done, Stream = stream));

        public ValueTask<StreamSettings?> FindAsync(string name) => new(Stream);

        public Task<StreamChange> UpdateAsync(StreamSettings stream, ulong group) => ReplaceAsync(stream, group);

        public Task<StreamChange> DeleteAsync(StreamSettings stream, ulong group) => ReplaceAsync(null, group);

        private Task<StreamChange> ReplaceAsync(StreamSettings? stream, ulong group) =>
            Task.FromResult(group == 0 || Stream?.Group == group ? new StreamChange(StreamOutcome.Done, Stream = stream) : new(StreamOutcome.NotFound));
    }
}
