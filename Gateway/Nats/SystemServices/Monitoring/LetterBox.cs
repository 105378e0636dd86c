namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>A stream or channel that gets dead letters, as the list of troubles and the metrics both see it.</summary>
public static class LetterBox
{
    /// <summary>Letters need no operator where a program reads them, and cannot be cleared away where their stream allows no deletes.</summary>
    public static bool NeedsOperator(int readers, bool deniesDeletes) => readers == 0 && !deniesDeletes;
}
