using Bayou.Gateway.Logins.Operators;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>Puts changed accounts of an operator into force, also for the clients that are connected.</summary>
internal interface IAccountReload
{
    /// <summary>Applies a change to the operator's accounts only, unless it returns the same ones. One change or reload runs at a time.</summary>
    void Apply(Func<OperatorAccounts, OperatorAccounts> change);

    /// <summary>Copies the preloaded JWTs that hold into the directory, so that an older one there cannot come back.</summary>
    void StorePreloads();

    /// <summary>Logs which accounts and imports are left out.</summary>
    void Report(IEnumerable<string> problems);
}
