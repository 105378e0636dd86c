using System.Reflection;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>Streams of a cluster, of which it finds none, when the test says so. Also the way to them.</summary>
public class SlowStreams : DispatchProxy
{
    private SlowStreams? _factory;

    /// <summary>Completes when the gateway looks up a stream.</summary>
    public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource<StreamSettings?> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        if (_factory is { } factory)
        {
            factory.Asked.TrySetResult();
            return factory.Answer.Task;
        }

        var streams = DispatchProxy.Create<IStreamsGrain, SlowStreams>();
        ((SlowStreams)streams)._factory = this;
        return streams;
    }
}
