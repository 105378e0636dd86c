namespace Bayou.Gateway.Settings;

/// <summary>The name under which this server's cluster goes now. Routes may change a name that was generated. Any thread.</summary>
internal interface IClusterName
{
    string ClusterName { get; }

    /// <summary>Whether the name was generated rather than configured.</summary>
    bool IsClusterNameDynamic { get; }
}
