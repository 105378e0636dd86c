namespace Bayou.TestKit;

/// <summary>Waits for a state that no event announces.</summary>
public static class Eventually
{
    public static async Task HoldsAsync(Func<Task<bool>> holds)
    {
        using var deadline = new CancellationTokenSource(Timeouts.Long);
        while (!await holds())
        {
            await Task.Delay(50, deadline.Token);
        }
    }
}
