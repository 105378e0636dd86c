namespace Bayou.Hosting.Configuration.CommandLine;

/// <summary>The headings of the help text.</summary>
internal enum FlagGroup
{
    Server,
    Logging,
    Streaming,
    Limits,
    Authorization,
    Cluster,
    Common,
    Later,
}
