using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Accounts;

/// <summary>Measures the latency of one request to another account's service. The result is published once, in the exporting account.</summary>
internal sealed class ServiceMeasurement
{
    /// <summary>How long to wait for the responder's server to report the responder.</summary>
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(1);

    private readonly LatencyOptions _options;
    private readonly Account _exporter;
    private readonly AccountTable _accounts;
    private readonly RequestInfo? _requestor;
    private readonly Dictionary<string, string[]>? _headers;
    private readonly Moment _begun;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private byte[] _replyTo = [];
    private long? _elapsed;
    private ServiceLatency? _remote;
    private int _isTold;

    private ServiceMeasurement(
        ExportOptions export, Account exporter, AccountTable accounts, RequestInfo? requestor, Dictionary<string, string[]>? headers)
    {
        (_options, _exporter, _accounts, _requestor, _headers) = (export.Latency!, exporter, accounts, requestor, headers);
        _begun = Moment.Now(accounts.Time);
        _timer = accounts.Time.CreateTimer(_ => End(), null, TimerRange.Fit(export.Threshold), Timeout.InfiniteTimeSpan);
    }

    /// <summary>Begins to time a request; null for one that is not to be measured.</summary>
    /// <param name="message">The request.</param>
    /// <param name="export">The service.</param>
    /// <param name="exporter">The account that exports the service.</param>
    /// <param name="isShared">Whether the exporter is told the requester's details.</param>
    /// <param name="accounts">Supplies the clock and the server's details.</param>
    /// <param name="dispatcher">Supplies the random number for sampling.</param>
    public static ServiceMeasurement? Begin(
        in PublishedMessage message, ExportOptions export, Account exporter, bool isShared, AccountTable accounts, MessageDispatcher dispatcher)
    {
        // What the server sends without a reply subject may be such a result, and measuring that would never end.
        if (export.Latency is not { } latency || (message.Publisher is null && message.ReplyTo.IsEmpty))
        {
            return null;
        }

        Dictionary<string, string[]>? headers = null;
        if (latency.Sampling < LatencyOptions.All && dispatcher.Choose(LatencyOptions.All) >= latency.Sampling)
        {
            headers = TraceHeaders.Find(message.Headers);
            if (headers is null)
            {
                return null;
            }
        }

        var requestor = message.Publisher?.Details is { } client ? RequestInfo.Of(client, accounts, isShared) : null;
        return new ServiceMeasurement(export, exporter, accounts, requestor, headers);
    }

    /// <summary>Registers the reply subject, so that another server can report the responder if the reply comes from there.</summary>
    public void Await(byte[] replyTo)
    {
        _replyTo = replyTo;
        _accounts.Latencies.Await(replyTo, this);
    }

    /// <summary>Records the arrival of the first reply.</summary>
    public void Complete(IPublisher? responder)
    {
        var elapsed = GoFormat.Nanoseconds(Moment.Now(_accounts.Time) - _begun);
        if (responder is not { Kind: ConnectionKind.Route or ConnectionKind.SuperCluster })
        {
            var from = responder?.Details is { } client ? RequestInfo.Of(client, _accounts) : null;
            Tell(elapsed, from, elapsed - (from?.Rtt ?? 0), system: 0);
            return;
        }

        lock (_gate)
        {
            _elapsed = elapsed;
            if (_remote is null && _isTold == 0)
            {
                _timer.Change(TimeLimit, Timeout.InfiniteTimeSpan);
                return;
            }
        }

        End();
    }

    /// <summary>Takes the report of the responder's server, which may arrive before or after the reply.</summary>
    public void Take(ServiceLatency remote)
    {
        lock (_gate)
        {
            _remote = remote;
            if (_elapsed is null)
            {
                return;
            }
        }

        End();
    }

    /// <summary>Ends the measurement with an error status: the request got no reply, or the reply found no subscriber.</summary>
    public void Fail(int status, string description) => Tell(new ServiceLatency { Status = status, Description = description });

    /// <summary>Publishes the measurement with the data that has arrived so far.</summary>
    private void End()
    {
        long? answered;
        ServiceLatency? remote;
        lock (_gate)
        {
            (answered, remote) = (_elapsed, _remote);
        }

        if (answered is not { } elapsed)
        {
            Fail(StatusCodes.Status504GatewayTimeout, "Service Timeout");
        }
        else if (remote is not null)
        {
            Tell(elapsed, remote.Responder, remote.Service, elapsed - remote.Service - (remote.Responder?.Rtt ?? 0));
        }
        else
        {
            Tell(elapsed, responder: null, elapsed, system: 0);
        }
    }

    /// <param name="elapsed">Time until the answer came.</param>
    /// <param name="responder">The client that replied; null if it is unknown.</param>
    /// <param name="service">How long the responder took.</param>
    /// <param name="system">How long the message was on its way between servers.</param>
    private void Tell(long elapsed, RequestInfo? responder, long service, long system) => Tell(new ServiceLatency
    {
        Status = StatusCodes.Status200OK,
        Responder = responder,
        Service = Math.Max(0, service),
        System = Math.Max(0, system),
        Total = elapsed + (_requestor?.Rtt ?? 0),
    });

    private void Tell(ServiceLatency latency)
    {
        if (Interlocked.Exchange(ref _isTold, 1) != 0)
        {
            return;
        }

        _timer.Dispose();
        _accounts.Latencies.Forget(_replyTo);
        latency = latency with
        {
            Timestamp = GoFormat.Time(_accounts.Time.GetUtcNow()),
            Requestor = _requestor,
            Header = _headers,
            Start = GoFormat.Time(_begun.Utc - TimeSpan.FromMicroseconds((_requestor?.Rtt ?? 0) / 1000)),
        };
        new InternalPublishers(_exporter.Router).SendWithHeaders(
            _options.Subject, headers: [], ReportJson.Write(latency, RequestInfoJson.Default.ServiceLatency));
    }
}
