using Bayou.Grains.Interfaces;
using Bayou.Replication;
using Bayou.Silo;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class UnobservedFailureTests
{
    [Fact]
    public void LateFailuresOfCallsToOtherServers_AreNoErrors() => Assert.Equal(
        LogLevel.Debug,
        ServerProcess.LevelOfUnobserved(new(new TimeoutException(), new LeaderMovedException("moved", new ReplicaUnavailableException()))));

    [Fact]
    public void FaultBesideThem_IsAnError() =>
        Assert.Equal(LogLevel.Error, ServerProcess.LevelOfUnobserved(new(new TimeoutException(), new InvalidOperationException())));
}
