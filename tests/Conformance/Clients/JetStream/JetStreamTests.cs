using Bayou.Conformance.Streaming;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Clients.JetStream;

/// <summary>JetStream, key-value and object stores as the clients from the npm registry use them.</summary>
public sealed class JetStreamTests(StreamingServer server, NodePrograms programs)
{
    [Theory]
    [InlineData("answers")]
    [InlineData("answered")]
    [InlineData("streams")]
    [InlineData("publishing")]
    [InlineData("pull")]
    [InlineData("push")]
    [InlineData("kv")]
    [InlineData("objects")]
    [InlineData("old")]
    [InlineData("moving")]
    [InlineData("backups")]
    [InlineData("levels")]
    [InlineData("timers")]
    [InlineData("batches")]
    [InlineData("steering")]
    [InlineData("events")]
    public async Task Client_has_what_it_asks_for(string program) => await programs.RunAsync($"JetStream/{program}.mjs", "all", (await server.GetAsync()).Port);

    [Fact]
    public async Task Client_for_c_publishes_and_reads_with_acks()
    {
        Assert.SkipUnless(Programs.Have("cc") && File.Exists("/usr/include/nats/nats.h"), "cc or libnats-dev is missing; the client for C is not tested.");
        using var directory = new TemporaryDirectory();
        var program = directory.File("libnats");
        await Programs.RunAsync(["cc", "-O1", "-o", program, Path.Combine(NodePackages.Folder, "JetStream", "libnats.c"), "-lnats", "-lpthread"]);
        await Programs.RunAsync([program, $"{(await server.GetAsync()).Port}"]);
    }
}
