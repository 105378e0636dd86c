using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary><c>/streaming/serverz</c>: the server as a whole. The traffic counts cover channel messages only; <c>/varz</c> has the rest.</summary>
internal sealed class ServerPage(Func<IMonitoringGrain> monitoring, StreamingTraffic traffic, PageHead head, Func<FileDescriptors?> measureFiles)
{
    public async Task AnswerAsync(HttpContext context)
    {
        var totals = await monitoring().GetTotalsAsync();
        var descriptors = measureFiles();
        var now = head.Now;
        await StreamingAnswer.PageAsync(context, new ServerReport
        {
            ClusterId = head.ClusterId,
            ServerId = head.ServerId,
            Version = ServerIdentity.BayouVersion,
            Go = ServerIdentity.Runtime,
            State = totals.Role is null ? head.StateAlone : "CLUSTERED",
            Role = totals.Role,
            NodeId = totals.NodeId,
            Now = GoFormat.Time(now.Utc),
            StartTime = GoFormat.Time(head.StartTime.Utc),
            Uptime = GoFormat.Uptime(now - head.StartTime),
            Clients = totals.Clients,
            Subscriptions = totals.Subscriptions,
            Channels = totals.Channels,
            TotalMsgs = totals.Messages,
            TotalBytes = totals.Bytes,
            InMsgs = traffic.PublishedCount,
            InBytes = traffic.PublishedBytes,
            OutMsgs = traffic.DeliveredCount,
            OutBytes = traffic.DeliveredBytes,
            OpenFds = descriptors?.OpenCount,
            MaxFds = descriptors?.MaxCount,
            Unanswered = PageHead.OrNull(totals.Unanswered),
        }, StreamingJson.Default.ServerReport);
    }
}
