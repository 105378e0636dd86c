namespace Bayou.Grains.Interfaces.Administration;

/// <summary>Results of an action on the cluster.</summary>
public enum AdminOutcome
{
    /// <summary>The action is decided. What follows from it, such as moving data, may still go on.</summary>
    Done,

    /// <summary>Everything was as asked already.</summary>
    Unchanged,

    /// <summary>The request does not say what it is about.</summary>
    Incomplete,

    /// <summary>The request names something that is not there.</summary>
    NotFound,

    /// <summary>The action is not possible as things stand; nothing was changed.</summary>
    Refused,

    /// <summary>No majority could decide, or the silo that was asked did not answer in time.</summary>
    Unavailable,
}
