using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>
/// <c>/jsz</c> and <c>/gatewayz</c> as nats-server answers them with JetStream and gateways off. Tools request every page.
/// </summary>
internal sealed class AbsentFeatures(ServerIdentity identity, TimeProvider time)
{
    private static readonly string[] Switches = ["accounts", "streams", "consumers", "config", "leader-only", "raft"];

    public JszReport BuildJsz(IQueryCollection query)
    {
        foreach (var name in Switches)
        {
            query.GetBool(name);
        }

        query.GetInt("offset");
        query.GetInt("limit");
        return new JszReport { ServerId = identity.Id, Now = Now() };
    }

    public GatewayzReport BuildGatewayz(IQueryCollection query)
    {
        query.GetBool("accs");
        return new GatewayzReport { ServerId = identity.Id, Now = Now() };
    }

    private string Now() => GoFormat.Time(time.GetUtcNow());
}

/// <summary>The content of <c>/gatewayz</c> without gateways.</summary>
internal sealed record GatewayzReport
{
    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public VarzReport.EmptySection OutboundGateways { get; init; } = VarzReport.EmptySection.Instance;
    public VarzReport.EmptySection InboundGateways { get; init; } = VarzReport.EmptySection.Instance;
}
