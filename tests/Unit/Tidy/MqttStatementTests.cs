using System.Text.RegularExpressions;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>
/// Each numbered statement of the MQTT standards that binds a server is named by a test, or by the manual with the reason why it does not hold. A text names
/// numbers behind <c>v3</c> for version 3.1.1, and behind <c>v5</c>.
/// </summary>
public sealed partial class MqttStatementTests
{
    /// <summary>The last statement of each section.</summary>
    private const string LastOfVersion3 = """
        1.5.3-3 2.2.2-2 2.3.1-7 3.1.0-2 3.1.2-24 3.1.3-11 3.1.4-5 3.2.0-1 3.2.2-6 3.3.1-12 3.3.2-3 3.3.4-1 3.3.5-2 3.6.1-1 3.8.1-1 3.8.3-4 3.8.4-6 3.9.3-2
        3.10.1-1 3.10.3-2 3.10.4-6 3.12.4-1 3.14.1-1 3.14.4-3 4.1.0-2 4.3.1-1 4.3.2-2 4.3.3-2 4.4.0-1 4.5.0-2 4.6.0-6 4.7.1-3 4.7.2-1 4.7.3-4 4.8.0-2 6.0.0-4
        7.0.0-2 7.1.1-1 7.1.2-1
        """;

    private const string LastOfVersion5 = """
        1.5.4-3 1.5.5-1 1.5.7-1 2.1.3-1 2.2.1-6 2.2.2-1 3.1.0-2 3.1.2-30 3.1.3-12 3.1.4-6 3.2.0-2 3.2.2-22 3.3.1-13 3.3.2-20 3.3.4-10 3.4.2-3 3.5.2-3 3.6.1-1
        3.6.2-3 3.7.2-3 3.8.1-1 3.8.3-5 3.8.4-8 3.9.2-2 3.9.3-2 3.10.1-1 3.10.3-2 3.10.4-6 3.11.2-2 3.11.3-2 3.12.4-1 3.14.0-1 3.14.1-1 3.14.2-4 3.14.4-3
        3.15.1-1 3.15.2-3 4.1.0-2 4.2.0-1 4.3.1-1 4.3.2-5 4.3.3-13 4.4.0-2 4.5.0-2 4.6.0-6 4.7.0-1 4.7.1-2 4.7.2-1 4.7.3-4 4.8.2-6 4.9.0-3 4.12.0-7 4.12.1-2
        4.13.1-1 4.13.2-1 6.0.0-4
        """;

    private const string ForClientsOfVersion3 = "2.3.1-2 2.3.1-3 3.1.2-23 3.1.3-7 3.14.4-1 3.14.4-2 4.5.0-2 6.0.0-3 7.1.2-1";

    /// <summary>With 2.2.1-1, which the standard skips.</summary>
    private const string ForClientsOfVersion5 = """
        2.2.1-1 2.2.1-3 3.1.2-20 3.1.2-21 3.1.2-30 3.2.2-4 3.2.2-5 3.2.2-11 3.2.2-14 3.2.2-15 3.2.2-17 3.2.2-18 3.2.2-21 3.3.2-10 3.3.4-8 4.5.0-2 4.6.0-1
        4.6.0-2 4.6.0-3 4.6.0-4 4.12.0-3 4.12.1-1 6.0.0-3
        """;

    [Theory]
    [InlineData("3", LastOfVersion3, ForClientsOfVersion3), InlineData("5", LastOfVersion5, ForClientsOfVersion5)]
    public void EveryStatementForServers_IsNamedAndNoOther(string version, string last, string forClients)
    {
        var statements = Split(last).Select(static number => number.Split('-'))
            .SelectMany(static parts => Enumerable.Range(1, int.Parse(parts[1], provider: null)).Select(number => $"{parts[0]}-{number}"))
            .Except(Split(forClients), StringComparer.Ordinal).ToList();
        var named = SourceTree.Files(".cs").Where(static path => path.StartsWith("tests/", StringComparison.Ordinal))
            .Where(static path => path.Contains("/Mqtt/", StringComparison.Ordinal)).Append("docs/reference/mqtt.md")
            .SelectMany(static path => Numbers().Matches(SourceTree.Read(path)))
            .Where(match => match.Groups["version"].Value == version).SelectMany(static match => Split(match.Groups["numbers"].Value)).ToList();

        Assert.Empty(statements.Except(named, StringComparer.Ordinal));
        Assert.Empty(named.Except(statements, StringComparer.Ordinal));
    }

    private static string[] Split(string numbers) => numbers.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);

    [GeneratedRegex(@"\bv(?<version>[35])(?<numbers>( \d+\.\d+\.\d+-\d+)+)", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Numbers();
}
