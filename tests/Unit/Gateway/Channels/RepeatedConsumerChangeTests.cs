using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>The answer to the change of a consumer is lost, and a client may replace the stream before the change is repeated.</summary>
public sealed class RepeatedConsumerChangeTests
{
    private const ulong Group = 7;
    private const string Durable = """{"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}}""";
    private const string Sourcing = """
        {"stream_name":"S","config":{"name":"C","direct":true,"sourcing":true,"deliver_subject":"to","flow_control":true,"idle_heartbeat":1000000000}}
        """;

    /// <summary>The groups that the tries of the change have named.</summary>
    private readonly List<ulong> _named = [];

    private ConsumerStats[] _consumers = [];
    private StreamSettings _stream = new()
    {
        Name = "S",
        Channel = "*S",
        Subjects = ["s"],
        Replicas = 1,
        Version = 1,
        Retention = StreamRetention.Interest,
        Config = """{"name":"S","retention":"interest"}"""u8.ToArray(),
    };

    public static TheoryData<string, string, string> Changes => new()
    {
        { "CONSUMER.CREATE.S.C", Durable, nameof(IStreamGrain.PutConsumerAsync) },
        { "CONSUMER.PAUSE.S.C", "{}", nameof(IStreamGrain.PutConsumerAsync) },
        { "CONSUMER.CREATE.S.C", Sourcing, nameof(IStreamGrain.ResetConsumerAsync) },
    };

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task Repeat_NamesTheGroup(string subject, string body, string lostCall)
    {
        Assert.DoesNotContain("err_code", await ChangeAsync(subject, body, lostCall), StringComparison.Ordinal);
        Assert.Equal([0, Group], _named);
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public async Task NewStreamOfTheSameName_GetsNoRepeat(string subject, string body, string lostCall)
    {
        Assert.Contains("10008", await ChangeAsync(subject, body, lostCall, isReplaced: true), StringComparison.Ordinal);
        Assert.Equal([0ul], _named);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public async Task OlderServer_GetsARepeatByName_UnlessTheStreamIsNew(bool isReplaced, int tries)
    {
        await ChangeAsync("CONSUMER.CREATE.S.C", Durable, nameof(IStreamGrain.PutConsumerAsync), isReplaced, isOlderServer: true);
        Assert.Equal(new ulong[tries], _named);
    }

    [Fact]
    public async Task ChannelWithoutAVersion_IsNamedByItsGroupAtOnce()
    {
        _stream = _stream with { Version = 0 };
        await ChangeAsync("CONSUMER.CREATE.S.C", Durable, nameof(IStreamGrain.PutConsumerAsync));
        Assert.Equal([Group, Group], _named);
    }

    /// <summary>Creates the consumer, and then makes a request whose first call of the given name gets no answer.</summary>
    private async Task<string> ChangeAsync(string subject, string body, string lostCall, bool isReplaced = false, bool isOlderServer = false)
    {
        var isLosing = false;
        var (streams, stream) = (Fake.Of<IStreamsGrain>(Answer), Fake.Of<IStreamGrain>(Answer));
        await using var gateway = new InProcessGateway(Fake.Of<IGrainFactory>((_, key) => key[0] is string ? stream : streams));
        var creation = Encoding.UTF8.GetBytes(body == Sourcing ? Sourcing : Durable);
        await gateway.Api.Consumers.HandleAsync(new ApiSubject(ApiOperation.ConsumerCreate, "S", "C"), creation, rights: null);
        Assert.Single(_consumers);
        isLosing = true;
        return Encoding.UTF8.GetString(await gateway.Api.RequestAsync(subject, Encoding.UTF8.GetBytes(body)));

        object Answer(string method, object?[] arguments)
        {
            if (isLosing && method == lostCall)
            {
                _named.Add((ulong)arguments.Last(static argument => argument is ulong)!);
                if (_named.Count == 1)
                {
                    _stream = isReplaced ? _stream with { Version = 2 } : _stream;
                    return Task.FromException<ConsumerChange?>(new SiloUnavailableException());
                }
            }

            if (arguments is [ConsumerSettings settings, ..])
            {
                _consumers = [new ConsumerStats { Settings = settings }];
            }

            return method switch
            {
                nameof(IStreamsGrain.FindAsync) => Task.FromResult<StreamSettings?>(_stream with { Group = (bool)arguments[1]! && !isOlderServer ? Group : 0 }),
                nameof(IStreamsGrain.RequireLevelAsync) => Task.FromResult<string?>(null),
                nameof(IStreamGrain.InspectConsumersAsync) => Task.FromResult<ConsumerStats[]?>(_consumers),
                nameof(IStreamGrain.InspectAsync) => Task.FromResult<StreamStats?>(null),
                nameof(IStreamGrain.PutConsumerAsync) or nameof(IStreamGrain.ResetConsumerAsync) =>
                    (object)Task.FromResult<ConsumerChange?>(new ConsumerChange(ConsumerOutcome.Done, _consumers[0])),
                _ => throw new NotSupportedException(method),
            };
        }
    }
}
