using Bayou.Gateway.Transports.Sockets;
using Xunit;

namespace Bayou.Unit.Gateway.Transports.Sockets;

public sealed class ReceiveBufferPoolTests
{
    [Fact]
    public void BlocksOfABurst_AreGivenUp_AndThoseOfSteadyWorkStay()
    {
        using var pool = new ReceiveBufferPool();
        var burst = Use(100);
        pool.Age();
        Use(3);
        pool.Age();

        Assert.Equal(3, Use(100).Intersect(burst).Count());

        List<IDisposable> Use(int count)
        {
            List<IDisposable> blocks = [.. Enumerable.Range(0, count).Select(_ => pool.Rent())];
            blocks.ForEach(static block => block.Dispose());
            return blocks;
        }
    }
}
