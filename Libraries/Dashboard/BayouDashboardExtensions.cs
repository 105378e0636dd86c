using Bayou.Dashboard;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds the dashboard to a server in an application.</summary>
public static class BayouDashboardExtensions
{
    /// <summary>Adds a dashboard to the server that <c>AddBayou()</c> adds next, if its configuration asks for one: <c>bayou { dashboard: 8080 }</c>.</summary>
    /// <exception cref="InvalidOperationException"><c>AddBayou()</c> came first.</exception>
    public static IHostApplicationBuilder AddBayouDashboard(this IHostApplicationBuilder builder) => builder.AddFeature(DashboardPages.Feature);
}
