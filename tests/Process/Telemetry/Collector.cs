using System.Collections.Concurrent;
using System.Net;
using Bayou.TestKit;
using Google.Protobuf;

namespace Bayou.ProcessTests.Telemetry;

/// <summary>An OpenTelemetry collector for OTLP over HTTP, which notes the names of metrics, spans and logs, and their sender.</summary>
internal sealed class Collector : IAsyncDisposable
{
    private readonly HttpListener _listener = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _received = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _serving;

    public Collector()
    {
        Url = $"http://127.0.0.1:{FreePort.Find()}";
        _listener.Prefixes.Add(Url + "/");
        _listener.Start();
        _serving = ServeAsync();
    }

    public string Url { get; }

    /// <summary>Paths of the requests.</summary>
    public ConcurrentQueue<string> Paths { get; } = new();

    /// <summary>Names of metrics.</summary>
    public ConcurrentDictionary<string, bool> Metrics { get; } = new(StringComparer.Ordinal);

    /// <summary>Names of spans, each with the trace that it belongs to.</summary>
    public ConcurrentDictionary<string, string> Spans { get; } = new(StringComparer.Ordinal);

    /// <summary>Lines of the log.</summary>
    public ConcurrentQueue<string> Lines { get; } = new();

    /// <summary>Attributes of the sending server, as <c>name=value</c>.</summary>
    public ConcurrentDictionary<string, bool> Attributes { get; } = new(StringComparer.Ordinal);

    /// <summary>Waits for the first metrics.</summary>
    public Task ReceivedAsync() => _received.Task.WaitAsync(Timeouts.Long);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _listener.Close();
        await _serving;
        _stopping.Dispose();
    }

    private async Task ServeAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            HttpListenerContext context;
            try
            {
                context = await _listener.GetContextAsync();
            }
            catch (Exception e) when (_stopping.IsCancellationRequested && e is HttpListenerException or ObjectDisposedException)
            {
                return;
            }

            Paths.Enqueue($"{context.Request.HttpMethod} {context.Request.Url!.AbsolutePath} {context.Request.ContentType}");
            using var body = new MemoryStream();
            await context.Request.InputStream.CopyToAsync(body);
            context.Response.ContentType = "application/x-protobuf";
            context.Response.Close();
            try
            {
                ReadRequest(context.Request.Url.AbsolutePath, ByteString.CopyFrom(body.ToArray()));
                if (!Metrics.IsEmpty)
                {
                    _received.TrySetResult();
                }
            }
            catch (InvalidProtocolBufferException e)
            {
                _received.TrySetException(e);
            }
        }
    }

    /// <summary>
    /// Reads a request. All three kinds are alike, <c>1 resource_metrics { 1 resource { 1 attributes }, 2 scope_metrics { 2 metrics } }</c>; a metric has its
    /// name in field 1, a span in 5 and its trace in 1, and a line its text in <c>5 body { 1 string_value }</c>.
    /// </summary>
    private void ReadRequest(string path, ByteString request)
    {
        foreach (var resourceMetrics in Fields(request, 1))
        {
            foreach (var attribute in Fields(resourceMetrics, 1).SelectMany(static resource => Fields(resource, 1)))
            {
                // KeyValue: 1 key, 2 value { 1 string_value }.
                var value = Fields(attribute, 2).SelectMany(static any => Fields(any, 1)).Select(static text => text.ToStringUtf8()).FirstOrDefault("");
                Attributes[$"{Fields(attribute, 1).Single().ToStringUtf8()}={value}"] = true;
            }

            foreach (var item in Fields(resourceMetrics, 2).SelectMany(static scope => Fields(scope, 2)))
            {
                if (path == "/v1/metrics")
                {
                    Metrics[Fields(item, 1).Single().ToStringUtf8()] = true;
                }
                else if (path == "/v1/traces")
                {
                    Spans[Fields(item, 5).Single().ToStringUtf8()] = Convert.ToHexStringLower(Fields(item, 1).Single().Span);
                }
                else
                {
                    Lines.Enqueue(Fields(Fields(item, 5).Single(), 1).Single().ToStringUtf8());
                }
            }
        }
    }

    /// <summary>The values of a field that holds a message or a text.</summary>
    private static List<ByteString> Fields(ByteString message, int number)
    {
        var values = new List<ByteString>();
        using var input = message.CreateCodedInput();
        while (input.ReadTag() is var tag and not 0)
        {
            if (tag == WireFormat.MakeTag(number, WireFormat.WireType.LengthDelimited))
            {
                values.Add(input.ReadBytes());
            }
            else
            {
                input.SkipLastField();
            }
        }

        return values;
    }
}
