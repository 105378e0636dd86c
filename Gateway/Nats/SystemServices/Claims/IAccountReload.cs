using Bayou.Gateway.Logins.Operators;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>Puts changed accounts of an operator into force, also for the clients that are connected.</summary>
internal interface IAccountReload
{
    /// <summary>Applies a change to the operator's accounts only.</summary>
    void Apply(Func<OperatorAccounts, OperatorAccounts> change);

    /// <summary>Logs which accounts and imports are left out.</summary>
    void Report(IEnumerable<string> problems);
}
