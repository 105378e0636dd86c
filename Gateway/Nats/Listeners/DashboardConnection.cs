using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Listeners;

/// <summary>Marks a connection accepted on the dashboard's port. The dashboard is served only on that port, and that port serves nothing else.</summary>
public sealed class DashboardConnection
{
    private static readonly DashboardConnection Instance = new();

    private DashboardConnection()
    {
    }

    internal static ConnectionDelegate Mark(ConnectionDelegate next) => connection =>
    {
        connection.Features.Set(Instance);
        return next(connection);
    };
}
