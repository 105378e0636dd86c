using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class ConsumerCodecTests
{
    /// <summary>These concern one request: where a new consumer begins, or what a change was made from. The log has the position instead.</summary>
    private static readonly string[] OfRequests =
    [
        nameof(ConsumerSettings.Start), nameof(ConsumerSettings.StartAfter), nameof(ConsumerSettings.StartTime), nameof(ConsumerSettings.StartDeliveries),
        nameof(ConsumerSettings.StartProgress), nameof(ConsumerSettings.TakesOver), nameof(ConsumerSettings.Replaces),
    ];

    public static TheoryData<string> Settings => [.. typeof(ConsumerSettings).GetProperties().Select(static property => property.Name).Except(OfRequests)];

    /// <summary>A setting that the codec forgets would work until the next restart, or the next leader.</summary>
    [Theory]
    [MemberData(nameof(Settings))]
    public void EachSetting_ComesBackFromTheLog(string name)
    {
        var property = typeof(ConsumerSettings).GetProperty(name)!;
        var settings = new ConsumerSettings { Name = "c", Protocol = 1 };
        property.SetValue(settings, Unusual(property.PropertyType));
        Assert.Equal(property.GetValue(settings), property.GetValue(ConsumerCodec.ToSettings(ConsumerCodec.ToRecord(settings, newestUntil: 0), settings.Name)));
    }

    /// <summary>A value that is no setting's default.</summary>
    private static object Unusual(Type type)
    {
        if (type.GetElementType() is { } element)
        {
            var array = Array.CreateInstance(element, 1);
            array.SetValue(Unusual(element), 0);
            return array;
        }

        return type.IsEnum ? Enum.ToObject(type, 1) : type == typeof(TimeSpan) ? TimeSpan.FromTicks(7) : Convert.ChangeType(7, type, provider: null);
    }
}
