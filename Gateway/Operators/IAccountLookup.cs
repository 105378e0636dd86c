namespace Bayou.Gateway.Operators;

/// <summary>Place that has accounts of an operator which this server does not know.</summary>
internal interface IAccountLookup
{
    /// <summary>Whether there is a server to ask at the moment.</summary>
    bool IsOpen { get; }

    /// <summary>Finds the JWT of an account.</summary>
    /// <exception cref="IOException">The account was not found, or the lookup failed; the message has the reason.</exception>
    Task<string> FindAsync(string account);
}
