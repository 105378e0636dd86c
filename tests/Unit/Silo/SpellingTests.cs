using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary>Suggestions for misspelt commands, flags and settings.</summary>
public sealed class SpellingTests
{
    [Theory]
    [InlineData("pbu orders hello", "unknown command \"pbu\"; did you mean pub?\n")]
    [InlineData("--versoin", "unknown flag --versoin; did you mean --version?\n")]
    [InlineData("status", "unknown command \"status\"; did you mean cluster status?\n")]
    [InlineData("frobnicate now", "unknown command \"frobnicate\"; \"bayou help\" lists the commands\n")]
    [InlineData("-zzz", "unknown flag -zzz; \"bayou --help\" lists the flags\n")]
    [InlineData("-s nats://a:secret@host stream list", "the command comes first: write \"bayou stream\", and then its options\n")]
    [InlineData("--server host pub a b", "the command comes first: write \"bayou pub\", and then its options\n")]
    [InlineData("-n backup -zzz", "unknown flag -zzz; \"bayou --help\" lists the flags\n")]
    public void CommandOrFlag_GetsOneLine(string arguments, string expected) => Assert.Equal(expected, LoadArguments(arguments.Split(' ')).ErrorOutput);

    [Theory]
    [InlineData("prot: 4222", "\"prot\"; did you mean port?")]
    [InlineData("bayou { dashbord: 8321 }", "\"dashbord\"; did you mean dashboard?")]
    [InlineData("authorization { users: [ { user: a, password: b, permissions: { publsh: x } } ] }", "\"publsh\"; did you mean publish?")]
    public void Setting_IsNamedWithWhatWasMeant(string text, string expected) =>
        Assert.EndsWith(expected, Assert.Single(Errors(LoadText(text))), StringComparison.Ordinal);

    [Fact]
    public void RestOfASecret_StaysHidden() =>
        Assert.DoesNotContain("horse", LoadText("authorization { user: a, password: correct,horse:battery }").ErrorOutput, StringComparison.Ordinal);
}
