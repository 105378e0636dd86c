using Bayou.Grains.Interfaces;
using Bayou.Records.Retries;

namespace Bayou.Grains.Shared.Calls;

/// <summary>The one place that says what an exception of a grain call or a replica means. No other code lists these exceptions.</summary>
public static class CallFailures
{
    private const string ForgottenGateway = "Unable to find an IGrainContextActivatorProvider for grain type sys.client";
    private const string UnknownGrain = "Could not find an implementation for interface";
    private const string Unplaced = "Message expired before placement could complete";

    /// <summary>The outcome of the call that ended with this exception; null if the exception is not that of a failed call, such as a bug's.</summary>
    public static CallOutcome? OutcomeOf(Exception exception) => exception switch
    {
        IFailedCall failed => failed.Outcome,

        // A kind of rejection to Orleans, although the silo may have run the call before it died.
        SiloUnavailableException => CallOutcome.Unknown,

        // Orleans has turned the message away before it reached a grain.
        OrleansMessageRejectionException or GatewayTooBusyException => CallOutcome.NotDone,

        // The call was passed to a silo that has forgotten the gateway, and has taken its id for that of a grain.
        InvalidOperationException { Message: ForgottenGateway } => CallOutcome.NotDone,

        // A gateway learns the types of grains from a silo, and one that is stopping may name none.
        ArgumentException { Message: var text } when text.StartsWith(UnknownGrain, StringComparison.Ordinal) => CallOutcome.NotDone,

        // The call's time was over before Orleans had found a silo for its grain.
        OperationCanceledException { Message: var text } when text.StartsWith(Unplaced, StringComparison.Ordinal) => CallOutcome.NotDone,

        // The caller's own silo or client has ended, and Orleans' container with it.
        ObjectDisposedException { ObjectName: var name } when name == nameof(IServiceProvider) || name.StartsWith("Orleans.", StringComparison.Ordinal) =>
            CallOutcome.Unknown,

        // This includes the plain exception that Orleans throws for a failed placement or a failed write of state.
        OrleansException or TimeoutException => CallOutcome.Unknown,
        _ => null,
    };

    /// <summary>Whether the cluster could not serve a call, whatever the outcome. That happens now and then, and is no fault of the program.</summary>
    public static bool IsFailedCall(this Exception exception) => OutcomeOf(exception) is not null;

    /// <summary>
    /// Whether a call that does no harm when it runs twice should be sent again now. One that has timed out should not: it may still be running, and its repeat
    /// could overtake it.
    /// </summary>
    public static bool IsPassing(this Exception exception) =>
        exception is not TimeoutException && OutcomeOf(exception) is CallOutcome.NotDone or CallOutcome.Unknown;

    /// <summary>Whether the call failed because too many of its channel's servers are down.</summary>
    public static bool IsAbsence(this Exception exception) => exception is LeaderMovedException { IsAbsent: true };
}
