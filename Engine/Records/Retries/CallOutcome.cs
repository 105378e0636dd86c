namespace Bayou.Records.Retries;

/// <summary>The effect that a failed call has had, which decides whether it may be sent again.</summary>
public enum CallOutcome
{
    /// <summary>The call had no effect, and another try may succeed. Any call may be repeated.</summary>
    NotDone,

    /// <summary>The call may have taken effect. Only a call that does no harm when it runs twice may be repeated.</summary>
    Unknown,

    /// <summary>The cluster will not take the call as things are, so another try is of no use.</summary>
    Refused,
}

/// <summary>An exception that knows the outcome of the call that it ends.</summary>
public interface IFailedCall
{
    CallOutcome Outcome { get; }
}
