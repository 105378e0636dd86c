using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary><c>/jsz</c> as nats-server answers it with JetStream off. Tools request every page.</summary>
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

    private string Now() => GoFormat.Time(time.GetUtcNow());
}
