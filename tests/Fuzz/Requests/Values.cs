using System.Globalization;
using System.Text;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Requests;

/// <summary>
/// Usual and extreme values. Every text here and in the requests stands for bytes, one in each character, so that it need not be UTF-8. The usual values are
/// few, so that requests meet: streams A, B and C with subjects below a, b and c, and consumers c1, c2 and c3.
/// </summary>
internal sealed class Values(Dice dice)
{
    public static readonly string[] Streams = ["A", "B", "C"];

    private static readonly string[] Numbers =
    [
        "0", "-1", "-2", "1", "255", "256", "65535", "65536", "2147483647", "2147483648", "-2147483648", "4294967295", "4294967296",
        "9223372036854775806", "9223372036854775807", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "18446744073709551614",
        "18446744073709551615", "18446744073709551616", "1e30", "1.5", "-0",
    ];

    // Around a tick, the limits of .NET's timers, and the end of Unix nanoseconds, counted from 1970 and from today.
    private static readonly string[] Nanoseconds =
    [
        "0", "1", "-1", "99", "1000000", "100000000", "2147483648000000", "4294967296000000", "7500000000000000000", "4611686018427387904",
        "9223372036854775800", "9223372036854775807", "9223372036854775807", "-9223372036854775808",
    ];

    private static readonly string[] Times =
    [
        "0001-01-01T00:00:00Z", "0001-01-01T00:00:00+14:00", "0000-01-01T00:00:00Z", "1677-09-21T00:12:43Z", "1969-12-31T23:59:59.999999999Z",
        "1970-01-01T00:00:00Z", "2262-04-11T23:47:16.854775807Z", "2262-04-12T00:00:00Z", "9999-12-31T23:59:59Z", "9999-12-31T23:59:59.999999999Z",
        "9999-12-31T23:59:59-14:00", "2030-01-01T00:00:00+23:59", "2030-02-30T00:00:00Z", "2016-12-31T23:59:60Z", "2030-01-01T00:00:00", "2030-01-01",
    ];

    private static readonly string[] Durations =
    [
        "0", "0s", "1ns", "-1s", "999ms", "1.5s", "never", "597h", "1194h", "2562047h", "2562047h47m16.854775807s", "2562048h", "-2562047h", "9223372036",
        "9223372037", "99999999999999999999999s", "0.00000000000000000000000001h", "1e3s", ".s", "s",
    ];

    private static readonly string[] Oddities =
    [
        "", " ", "a b", "\t", "\0", "\xff", "\xc3", "\xfe\xff", "\xed\xa0\x80", "\xc3\xa4", "\xf0\x9f\x90\x8a", "\xe2\x80\xa8", "\"", "\\", "/", "..", ".", "*",
        ">", "$G", "{0}%s", "\r\n", "a\r\nb: c", "null", "<b>",
    ];

    private static readonly string[] Subjects =
    [
        ">", "*", "*.>", "*.*", "a.>.b", "a..b", ".a", "a.", "$JS.API.INFO", "$JS.API.>", "$JS.>", "$JS.EVENT.>", "$JS.ACK.>", "$JS.API.STREAM.PURGE.A",
        "$SYS.>", "_STAN.>", "$KV.A.>", "$DELAY.x", "stan.a",
    ];

    private static readonly string DeepestJson = Repeat("[", 500_000) + Repeat("]", 500_000);

    public Dice Dice => dice;

    /// <summary>The stream that the next request is about.</summary>
    public string Stream { get; set; } = Streams[0];

    /// <summary>First token of that stream's subjects.</summary>
    public string Prefix => Stream.ToLowerInvariant();

    public static string Quote(string bytes) => "\"" + new StringBuilder(bytes)
        .Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\r", "\\r").Replace("\n", "\\n").Replace("\t", "\\t").Replace("\0", "\\u0000") + "\"";

    public static string Repeat(string text, int count) => new StringBuilder().Insert(0, text, Math.Max(0, count)).ToString();

    public static string Time(double secondsFromNow) => DateTime.UtcNow.AddSeconds(secondsFromNow).ToString("O", CultureInfo.InvariantCulture);

    public string OtherStream() => dice.Pick([.. Streams.Where(stream => stream != Stream)]);

    public string Consumer() => dice.Pick("c1", "c1", "c2", "c3");

    public string Subject() => $"{Prefix}.{dice.Pick("x", "x", "y", "z", "t.u")}";

    public string Filter() => dice.OneIn(2) ? Subject() : $"{Prefix}.{dice.Pick(">", "*", "t.*")}";

    public string Small() => dice.Between(1, 8).ToString(CultureInfo.InvariantCulture);

    public string NearTime() => Time(dice.Pick(-60, -1, 0.3, 1, 60));

    public string ExtremeNumber() => dice.Pick(Numbers);

    public string ExtremeNanoseconds() => dice.OneIn(5) ? ExtremeNumber() : dice.Pick(Nanoseconds);

    public string ExtremeTime() => dice.Pick(Times);

    /// <summary>A duration as Go writes it.</summary>
    public string ExtremeDuration() => dice.OneIn(5) ? ExtremeNumber() : dice.Pick(Durations);

    public int ExtremeLength() => dice.OneIn(25) ? 1_000_000 : dice.Pick(255, 256, 4000, 32_768, 65_500, 65_535, 65_536, 70_000);

    public string ExtremeText() => dice.OneIn(2) ? dice.Pick(Oddities) : new string(dice.Pick('k', 'k', 'k', '9', '\xff'), ExtremeLength());

    /// <summary>Mostly a subject that the stream would still take: one that is refused at once gets nowhere.</summary>
    public string ExtremeSubject() => dice.Between(0, 9) switch
    {
        < 4 => $"{Prefix}.{new string(dice.Pick('k', 'k', 'k', '\xff'), ExtremeLength() - 2)}",
        4 => Prefix + Repeat(".k", dice.Pick(32, 255, 256, 1900, 32_767, 33_000, 500_000)),
        < 7 => $"{Prefix}.{dice.Pick(Oddities)}",
        7 => dice.Pick(Oddities),
        8 => OtherStream().ToLowerInvariant() + ".x",
        _ => dice.Pick(Subjects),
    };

    /// <summary>The destination of a transform whose source has one <c>*</c>.</summary>
    public string Destination(string prefix) => $"{prefix}." + dice.Pick(
        "m.$1", "{{wildcard(1)}}", "{{partition(3,1)}}.$1", "{{partition(3)}}", "{{random(3)}}", "{{split(1,k)}}", "{{splitFromLeft(1,1)}}",
        "{{splitFromRight(1,1)}}", "{{sliceFromLeft(1,1)}}", "{{sliceFromRight(1,2)}}", "{{left(1,1)}}", "{{right(1,1)}}");

    public string ExtremeDestination(string prefix) => dice.Between(0, 5) switch
    {
        0 => prefix + Repeat(".{{wildcard(1)}}", dice.Pick(18, 256, 300, 60_000)),
        1 => $"{prefix}.{{{{{dice.Pick("partition", "random", "wildcard")}({ExtremeNumber()})}}}}",
        2 => $"{prefix}.{{{{{dice.Pick("left", "right", "splitFromLeft", "splitFromRight", "sliceFromLeft", "sliceFromRight")}(1,{ExtremeNumber()})}}}}",
        3 => $"{prefix}.{{{{split(1,{dice.Pick("x", "y", "", dice.Pick(Oddities))})}}}}",
        4 => $"{prefix}.$1.{ExtremeText()}",
        _ => ExtremeSubject(),
    };

    /// <summary>JSON that fits no field, or that readers of JSON stumble over.</summary>
    public string ExtremeJson() => dice.Pick(
        "null", "null", "true", "0", "\"\"", "[]", "{}", "[null]", "[[]]", "{\"\":null}", "\"\\ud800\"", "\"\xff\"", "{\"\\ud800\":1}", "{\"\xff\":1}",
        "{\"a\":\"1\",\"a\":\"2\"}", Repeat("[", 100) + Repeat("]", 100), DeepestJson, Repeat("9", 400));
}
