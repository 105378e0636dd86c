namespace Bayou.Workloads.Stages;

/// <summary>Ports of a server. Their values are the numbers that they have on a simulated machine.</summary>
public enum Port
{
    None = 0,
    Mqtt = 1883,
    Clients = 4222,
    Routes = 6222,
    Regions = 7222,
    Leaves = 7422,
    WebSocket = 8080,
    Monitoring = 8222,
}
