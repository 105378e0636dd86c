namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The part of <c>/healthz</c> for a member of a cluster without JetStream.</summary>
/// <param name="FindProblem">Says why the server cannot do its part in the cluster; null if it can.</param>
public sealed record MemberCheck(Func<string?> FindProblem);
