namespace Bayou.Hosting.Configuration.Schema;

/// <summary>Whether setting an option does something today.</summary>
internal enum OptionEffect
{
    /// <summary>Setting the option does something.</summary>
    Effective,

    /// <summary>The option is read and checked, and named in one warning at start.</summary>
    NotYet,

    /// <summary>The option asks for protection that is not there: refused unless <c>bayou { allow_unprotected: true }</c>.</summary>
    Refused,

    /// <summary>The option asks for a kind of server that Bayou is not: always refused.</summary>
    Unavailable,
}
