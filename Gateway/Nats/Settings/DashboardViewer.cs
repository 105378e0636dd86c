namespace Bayou.Gateway.Settings;

/// <summary>A login for the dashboard alone, which may only look.</summary>
public sealed record DashboardViewer
{
    public string User { get; init; } = "";

    /// <summary>Plain, or as a bcrypt hash.</summary>
    public string Password { get; init; } = "";
}
