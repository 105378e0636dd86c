using System.Text;
using System.Text.Json;
using Bayou.Fuzz.Runs;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.Fuzz.Requests;

/// <summary>The shortest requests for faults that the fuzzer has found: a change of its script gives each seed other requests.</summary>
public sealed class FoundTests(FoundTests.Server server) : IClassFixture<FoundTests.Server>
{
    private readonly string _stream = UniqueName.Next("found");

    [Theory]
    [InlineData("{\"\xff\":1}")]
    [InlineData("""{"\ud800":1}""")]
    public async Task NameOfAFieldThatIsNoText_IsInvalidJson(string body) => Assert.Equal(10025, await RefusalAsync("STREAM.NAMES", body));

    [Fact]
    public async Task PurgeBeyondTheEndOfACounterStream_SkipsTheSequences()
    {
        await CreateAsync("\"allow_msg_counter\":true");
        await server.Client.AskJetStreamAsync("STREAM.PURGE." + _stream, """{"seq":100}""");

        var info = await server.Client.AskJetStreamAsync("STREAM.INFO." + _stream);
        Assert.Equal(99, info.GetProperty("state").GetProperty("last_seq").GetInt32());
    }

    [Fact]
    public async Task LastNanosecondOfTheYear9999_IsATime()
    {
        await CreateAsync("\"max_msgs\":1");
        var consumer = await server.Client.AskJetStreamAsync(
            $"CONSUMER.CREATE.{_stream}.c",
            $$$"""{"stream_name":"{{{_stream}}}","config":{"durable_name":"c","pause_until":"9999-12-31T23:59:59.999999999Z"}}""");

        Assert.True(consumer.GetProperty("paused").GetBoolean());
    }

    [Fact]
    public async Task SubjectThatFillsARequest_IsRefused()
    {
        var subject = _stream + Values.Repeat(".a", 500_000);
        Assert.Equal(10052, await RefusalAsync("STREAM.CREATE." + _stream, $$"""{"name":"{{_stream}}","subjects":["{{subject}}"]}"""));

        await CreateAsync("\"retention\":\"workqueue\"");
        Assert.Equal(10012, await RefusalAsync(
            $"CONSUMER.CREATE.{_stream}.c", $$$"""{"stream_name":"{{{_stream}}}","config":{"ack_policy":"explicit","filter_subject":"{{{subject}}}"}}"""));
    }

    private Task<JsonElement> CreateAsync(string fields) =>
        server.Client.AskJetStreamAsync("STREAM.CREATE." + _stream, $$"""{"name":"{{_stream}}",{{fields}}}""");

    private async Task<int> RefusalAsync(string operation, string bytes)
    {
        var answer = await server.Client.RequestAsync(Request.Api + operation, Encoding.Latin1.GetBytes(bytes));
        return JsonElement.Parse(answer.Payload).GetProperty("error").GetProperty("err_code").GetInt32();
    }

    /// <summary>The server of these tests.</summary>
    public sealed class Server : IAsyncLifetime
    {
        private readonly Servers _servers = new(count: 1, ServerSetup.Of(seed: 0));

        public NatsConnection Client { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            await _servers.StartAsync();
            Client = await _servers.ConnectAsync(server: 0);
        }

        public async ValueTask DisposeAsync()
        {
            await Client.DisposeAsync();
            await _servers.DisposeAsync();
        }
    }
}
