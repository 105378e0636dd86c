namespace Bayou.Gateway.Peers.Dialing;

/// <summary>Exponential backoff: each pause is about twice the last, up to a limit, with jitter so that servers do not retry in step.</summary>
internal sealed class Backoff(TimeSpan first, TimeSpan longest, Random random)
{
    private int _doublings;

    /// <summary>The next pause: between half and all of its nominal length.</summary>
    public TimeSpan Next()
    {
        var pause = first * Math.Pow(2, _doublings);
        if (pause < longest)
        {
            _doublings++;
        }
        else
        {
            pause = longest;
        }

        return pause * (0.5 + (random.NextDouble() / 2));
    }

    /// <summary>Begins with the first pause again.</summary>
    public void Reset() => _doublings = 0;
}
