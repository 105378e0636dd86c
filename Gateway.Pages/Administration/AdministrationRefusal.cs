namespace Bayou.Gateway.Pages.Administration;

/// <summary>Why a request may not change the cluster.</summary>
/// <param name="StatusCode">The HTTP status that says so.</param>
/// <param name="Reason">The explanation that is sent to the caller.</param>
internal sealed record AdministrationRefusal(int StatusCode, string Reason);
