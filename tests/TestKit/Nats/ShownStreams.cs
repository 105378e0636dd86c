using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Xunit;

namespace Bayou.TestKit.Nats;

/// <summary>
/// Lines of text by which the tests of the takeover compare servers and files. Each begins with a stream. Among the expected ones, <c>S may show message 7</c>
/// allows further lines that begin with <c>S message 7</c>.
/// </summary>
public static class ShownStreams
{
    private const string MayShow = " may show ";

    public static string StreamOf(string line) => line.Split(' ')[0];

    /// <summary>The time is cut to the 100 ns that Bayou shows. The order of the headers does not count, since encryption may change it.</summary>
    public static string Describe(long sequence, string subject, DateTimeOffset time, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload)
    {
        var lines = Encoding.ASCII.GetString(headers).Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Skip(1).Order(StringComparer.Ordinal);
        var hash = Convert.ToHexString(SHA256.HashData(payload), 0, 4);
        return string.Create(CultureInfo.InvariantCulture, $"message {sequence} {subject} {time.UtcDateTime:O} {hash} [{string.Join(", ", lines)}]");
    }

    /// <summary>The expected line that allows those with a beginning.</summary>
    public static string Allow(string beginning) => string.Join(MayShow, beginning.Split(' ', 2));

    public static bool IsAllowance(string line) => line.Contains(MayShow, StringComparison.Ordinal);

    public static void AssertSame(IReadOnlyCollection<string> ofNats, IReadOnlyCollection<string> ofBayou)
    {
        var required = ofNats.Where(static line => !IsAllowance(line)).ToHashSet(StringComparer.Ordinal);
        var allowed = ofNats.Where(IsAllowance).Select(static line => line.Replace(MayShow, " ", StringComparison.Ordinal)).ToList();
        var actual = ofBayou.Where(line => required.Contains(line) || !allowed.Exists(start => line.StartsWith(start, StringComparison.Ordinal))).ToList();
        Assert.True(required.Count > 200, $"Only {required.Count} answers were compared.");
        Assert.True(
            required.SetEquals(actual) && required.Count == actual.Count,
            $"Only nats-server:\n{Some(required.Except(actual))}\nOnly Bayou:\n{Some(actual.Except(required))}");

        static string Some(IEnumerable<string> lines) => string.Join('\n', lines.GroupBy(StreamOf).SelectMany(static stream => stream.Take(6)));
    }
}
