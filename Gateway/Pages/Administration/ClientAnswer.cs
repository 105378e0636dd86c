using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Runs an endpoint for a NATS client as if HTTP had called it, and gives its answer in parts. It waits while they are not read.</summary>
internal sealed class ClientAnswer : HttpResponseFeature, IHttpRequestLifetimeFeature, IAsyncDisposable
{
    /// <summary>How long the client may take to ask for the next part.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    private const int PartBytes = 256 << 10;

    private readonly Pipe _body = new(new PipeOptions(pauseWriterThreshold: 4 * PartBytes, resumeWriterThreshold: 2 * PartBytes));
    private readonly CancellationTokenSource _ended = new();
    private readonly Task _running;

    /// <summary>Whether the endpoint has given up halfway.</summary>
    private bool _isBroken;

    public ClientAnswer(RouteEndpoint endpoint, ClientRequest request, IServiceProvider services)
    {
        RequestAborted = _ended.Token;
        var context = new DefaultHttpContext { RequestServices = services };
        context.Features.Set(request);
        context.Features.Set<IHttpResponseFeature>(this);
        context.Features.Set<IHttpRequestLifetimeFeature>(this);
        context.Features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(_body.Writer.AsStream(leaveOpen: true)));
        var isAction = endpoint.Metadata.GetRequiredMetadata<EndpointContent>().Kind == EndpointKind.Action;
        context.Request.QueryString = isAction ? default : new QueryString(request.Text);
        context.Request.ContentType = "application/json";
        context.Request.Body = new MemoryStream(Encoding.UTF8.GetBytes(isAction ? request.Text : ""));
        _running = RunAsync(endpoint.RequestDelegate!, context);
    }

    public static AnswerPart Unknown => Failure(StatusCodes.Status404NotFound, "This server has no such page or action. It may be an older version.");

    public static AnswerPart BrokenOff =>
        Failure(StatusCodes.Status503ServiceUnavailable, "The answer broke off, since a part of the cluster does not answer.");

    /// <summary>Always true, so that an endpoint which fails halfway breaks off, and adds no error to the bytes that it has written.</summary>
    public override bool HasStarted => true;

    public CancellationToken RequestAborted { get; set; }

    public static AnswerPart Failure(int status, string reason) =>
        new(status, AdministrationResponder.Serialize(ActionReport.Failed(reason, [])), IsLast: true);

    public void Abort() => _isBroken = true;

    /// <summary>Waits for a full part, or for the end. Throws what the endpoint has thrown.</summary>
    public async Task<AnswerPart> ReadAsync()
    {
        var read = await _body.Reader.ReadAtLeastAsync(PartBytes, CancellationToken.None);
        var part = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, PartBytes));
        var result = new AnswerPart(StatusCode, part.ToArray(), read.IsCompleted && part.Length == read.Buffer.Length);
        _body.Reader.AdvanceTo(part.End);
        return _isBroken ? BrokenOff : result;
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await _body.Reader.CompleteAsync();
        await _running;
        _ended.Dispose();
    }

    private async Task RunAsync(RequestDelegate endpoint, HttpContext context)
    {
        try
        {
            await endpoint(context);
            await context.Response.CompleteAsync();
            await _body.Writer.CompleteAsync();
        }
        catch (Exception exception)
        {
            await _body.Writer.CompleteAsync(exception);
        }
    }
}

/// <summary>Ends a NATS client's request before it reaches an endpoint.</summary>
internal sealed class ClientRefusedException(int statusCode, string message) : Exception(message)
{
    public int StatusCode => statusCode;
}
