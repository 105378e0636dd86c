using Bayou.Gateway.Accounts;
using Bayou.Gateway.Transports;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Logins;

/// <summary>Services that all logins share.</summary>
internal sealed record LoginServices(
    ReloadableSettings Settings, AccountTable Accounts, PasswordChecks PasswordChecks, ICalloutClient Callouts, RefusalCounts Refusals, TimeProvider Time,
    ILogger Logger);

/// <summary>Asks an authorization service whether a client may log in.</summary>
internal interface ICalloutClient
{
    /// <summary>Asks the service, and waits for the answer up to the clients' login timeout.</summary>
    Task<CalloutAnswer> AskAsync(CalloutQuestion question, ILoginConnection client);
}
