using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary>First properties of every page, which describe the server.</summary>
internal sealed class PageHead(StreamingOptions options, ServerIdentity identity, TimeProvider time)
{
    public string ClusterId => options.ClusterId;

    public string ServerId => identity.Id;

    /// <summary>State of a server that is in no cluster.</summary>
    public string StateAlone => options.FaultToleranceGroup.Length > 0 ? "FT_ACTIVE" : "STANDALONE";

    public Moment StartTime => identity.Start;

    public Moment Now => Moment.Now(time);

    /// <summary>Turns an empty list into null, so that it is left out of the page.</summary>
    public static IReadOnlyList<string>? OrNull(IReadOnlyList<string> list) => list.Count == 0 ? null : list;

    public string NowText => GoFormat.Time(Now.Utc);
}
