using Bayou.Gateway.Channels;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>A server that stops holds a client's answers back until the client waits for them. The client's publishes stand still for that time.</summary>
public sealed class DepartureTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    /// <param name="perStep">Publishes in each step.</param>
    /// <param name="window">Open publishes at which the client waits.</param>
    /// <param name="steps">Steps after which it is sent away.</param>
    [Theory]
    [InlineData(1, 1, 2)]
    [InlineData(10, 50, 6)]
    [InlineData(1000, 16_000, 17)]
    [InlineData(1000, int.MaxValue, 50)]
    [InlineData(10, int.MaxValue, 10)]
    [InlineData(1, int.MaxValue, 10)]
    public void Client_IsKeptUntilItWaits_UnlessItSendsTooSlowlyToFillAWindow(int perStep, int window, int steps)
    {
        var sent = 0;
        var taken = CountSteps(connection =>
        {
            for (var end = Math.Min(sent + perStep, window); sent < end; sent++)
            {
                connection.OnPublishIssued(cost: 1);
            }
        });

        Assert.Equal(steps, taken);
    }

    [Theory]
    [InlineData(1, 10)]
    [InlineData(1000, 50)]
    public void ClientThatOnlyAsks_IsJudgedByItsRequests(int perStep, int steps) => Assert.Equal(steps, CountSteps(connection =>
    {
        for (var count = 0; count < perStep; count++)
        {
            connection.OnRequestIssued();
        }
    }));

    /// <summary>The steps after which a client is sent away.</summary>
    private static int CountSteps(Action<StreamingConnection> step)
    {
        var (time, connection, taken) = (new FakeTimeProvider(), new StreamingConnection(), 0);
        var usual = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new AtOnce());
        var waiting = connection.WhenWaitingAsync(Step * 50, time);
        SynchronizationContext.SetSynchronizationContext(usual);
        for (; !waiting.IsCompleted; taken++)
        {
            step(connection);
            time.Advance(Step);
        }

        return taken;
    }

    /// <summary>Lets the wait end within the step that ends it, and not on another thread.</summary>
    private sealed class AtOnce : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => d(state);
    }
}
