using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class ReplicaAdvisoriesTests : IDisposable
{
    private const string Prefix = "$JS.EVENT.ADVISORY.";

    private readonly FakeTimeProvider _time = new();
    private readonly FakeReplicas _replicas = new();
    private readonly FakeClient _user;
    private readonly FakeClient _operator;
    private readonly ReplicaAdvisories _advisories;

    public ReplicaAdvisoriesTests()
    {
        var global = new SubjectRouter();
        var accounts = new AccountTable(global, TimeProvider.System);
        (_user, _operator) = (new FakeClient(global, id: 1), new FakeClient(global, id: 2));
        _user.Connection.TryJoin(accounts.GetOrAdd("APP"));
        _operator.Connection.TryJoin(accounts.System);
        _user.Subscribe(Prefix + ">");
        _operator.Subscribe(Prefix + ">");
        _advisories = new ReplicaAdvisories(_replicas, accounts, new GatewayOptions(), new ServerIdentity("a", Moment.Now(_time)), _time, NullLogger.Instance);
    }

    [Fact]
    public void LostQuorum_IsToldToTheAccountAndTheSystemAccount_OnceItHasLasted()
    {
        foreach (var hasQuorum in (bool[])[false, true, false])
        {
            _replicas.HasQuorum = hasQuorum;
            Look();
        }

        Assert.Empty(SubjectsOf(_user));
        Look();
        Assert.Equal(["STREAM.QUORUM_LOST.ORDERS", "CONSUMER.QUORUM_LOST.ORDERS.packer"], SubjectsOf(_user));
        Assert.Contains("\"type\":\"io.nats.jetstream.advisory.v1.stream_quorum_lost\"", _user.Transport.Written, StringComparison.Ordinal);
        Assert.Equal(SubjectsOf(_user), SubjectsOf(_operator));
        Assert.Contains("\"account\":\"APP\"", _operator.Transport.Written, StringComparison.Ordinal);
    }

    [Fact]
    public void FullDisk_IsToldToTheSystemAccount_EachTimeItFills()
    {
        foreach (var (isFull, told) in ((bool, int)[])[(false, 0), (true, 1), (true, 1), (false, 1), (true, 2)])
        {
            _replicas.IsShortOfSpace = isFull;
            Look();
            Assert.Equal(Enumerable.Repeat("SERVER.OUT_OF_STORAGE", told), SubjectsOf(_operator));
        }

        Assert.Contains("\"server\":\"a\"", _operator.Transport.Written, StringComparison.Ordinal);
        Assert.Empty(SubjectsOf(_user));
    }

    public void Dispose()
    {
        _advisories.Dispose();
        _user.Dispose();
        _operator.Dispose();
    }

    private static IEnumerable<string> SubjectsOf(FakeClient client) => client.Transport.Written.Split("\r\n")
        .Where(static line => line.StartsWith("MSG ", StringComparison.Ordinal)).Select(static line => line.Split(' ')[1][Prefix.Length..]);

    private void Look() => _time.Advance(TimeSpan.FromSeconds(10));

    /// <summary>A server with a replica of one stream.</summary>
    private sealed class FakeReplicas : IServerReplicas
    {
        public event Action<StreamSettings?>? Led
        {
            add => throw new NotSupportedException();
            remove => _ = value;
        }

        public string Name => "a";

        public bool IsShortOfSpace { get; set; }

        public bool HasQuorum { get; set; } = true;

        public long? FreeBytes => null;

        public bool HasCurrentMetadata => true;

        public bool HasCaughtUp => true;

        public Task<IReadOnlyList<StreamReplica>> ListAsync() => throw new NotSupportedException();

        public Task<StreamStats?[]> InspectAsync(IReadOnlyList<StreamSettings> streams) => throw new NotSupportedException();

        public IReadOnlyList<(StreamSettings Stream, ReplicaTrouble Trouble)> FindTroubles() =>
            HasQuorum ? [] : [(new StreamSettings { Name = "APP/ORDERS" }, ReplicaTrouble.NoQuorum)];

        public Task<GroupStats?> DescribeAsync(string? channel) =>
            Task.FromResult<GroupStats?>(new GroupStats(1, Leader: null, [new FollowerStats("b", IsAlive: false, Lag: 0, Silence: null)]));

        public Task<IReadOnlyList<string>> ListConsumersAsync(string channel) => Task.FromResult<IReadOnlyList<string>>(["packer"]);
    }
}
