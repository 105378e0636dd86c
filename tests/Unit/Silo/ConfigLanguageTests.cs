using System.Globalization;
using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>The grammar, one row per rule. Values are shown as <see cref="Show"/> writes them.</summary>
public sealed class ConfigLanguageTests
{
    [Theory]
    // Files and separators.
    [InlineData("", "{}")]
    [InlineData("a = 1", "{a:1}")]
    [InlineData("a: 1", "{a:1}")]
    [InlineData("a 1", "{a:1}")]
    [InlineData("a=1", "{a:1}")]
    [InlineData("a\n1", "{a:1}")]
    [InlineData("a: 1\nb: 2", "{a:1 b:2}")]
    [InlineData("a: 1; b: 2, c: 3", "{a:1 b:2 c:3}")]
    [InlineData("a: 1\r\nb: 2\r\n", "{a:1 b:2}")]
    [InlineData("a: 1\na: 2", "{a:2}")]
    [InlineData("a: 1\nA: 2", "{a:1 A:2}")]
    [InlineData("{ \"a\": 1, \"b\": { \"c\": [true, \"x\"] } }", "{a:1 b:{c:[true 'x']}}")]
    [InlineData("{ a: 1 }\nb: 2", "{a:1 b:2}")]
    [InlineData("a: 1 }", "{a:1}")]
    [InlineData("a: 1\n}\n", "{a:1}")]
    [InlineData("a =", "{a:''}")]
    // Keys.
    [InlineData("'a b': 1", "{a b:1}")]
    [InlineData("\"a:b\" = 1", "{a:b:1}")]
    [InlineData("a.b-c_d 1", "{a.b-c_d:1}")]
    [InlineData("include: 1", "{include:1}")]
    // Comments.
    [InlineData("# x\na: 1 # y\n// z\nb: 2 // w", "{a:1 b:2}")]
    [InlineData("a: [ # x\n 1 # y\n, # not reached as a value\n2 ]", null)]
    [InlineData("a: [ # x\n 1 # y\n 2, // z\n 3 ] # w", "{a:[1 2 3]}")]
    [InlineData("a { # x\n b: 1 // y\n # z\n }", "{a:{b:1}}")]
    [InlineData("a: x#y", "{a:'x#y'}")]
    [InlineData("a: http://x", "{a:'http://x'}")]
    // Maps and arrays.
    [InlineData("a {}", "{a:{}}")]
    [InlineData("a: { b = 1, c: 2; d 3\n e: [] }", "{a:{b:1 c:2 d:3 e:[]}}")]
    [InlineData("a: {\n b\n 1\n}", "{a:{b:1}}")]
    [InlineData("a: [1, 'x', [2], {b: 3},]", "{a:[1 'x' [2] {b:3}]}")]
    [InlineData("a: [\n 1\n 2\n\n 3\n]", "{a:[1 2 3]}")]
    [InlineData("a: [1]", "{a:[1]}")]
    [InlineData("a: [1k]", "{a:[1000]}")]
    // Strings.
    [InlineData("a: foo", "{a:'foo'}")]
    [InlineData("a: foo'", "{a:'foo'}")]
    [InlineData("a: 'x\\ny'", "{a:'x\\ny'}")]
    [InlineData("a: \"x\\ty\\\"\\\\\\x41\\r\\n\"", "{a:'x\ty\"\\A\r\n'}")]
    [InlineData("a: \"x\ny\"", "{a:'x\ny'}")]
    [InlineData("""{"caf\u00e9": "\u00E9\ud83d\ude00\/\u003e"}""", "{café:'é😀/>'}")]
    [InlineData(""" "a\users": 1""", """{a\users:1}""")]
    [InlineData("a: x\\x41y", "{a:'xAy'}")]
    [InlineData("a: ''", "{a:''}")]
    [InlineData("a: (\nx {\n  y )\n)\nb: 1", "{a:'\nx {\n  y )\n' b:1}")]
    [InlineData("a: \"true\"", "{a:'true'}")]
    [InlineData("a: *", "{a:'*'}")]
    // Booleans.
    [InlineData("a: [true, TRUE, yes, Yes, on, ON]", "{a:[true true true true true true]}")]
    [InlineData("a: [false, no, off, OFF]", "{a:[false false false false]}")]
    [InlineData("a: truex", "{a:'truex'}")]
    // Numbers.
    [InlineData("a: 0", "{a:0}")]
    [InlineData("a: -5", "{a:-5}")]
    [InlineData("a: [1k, 1K, 1m, 1g, 1t, 1p, 1e]", "{a:[1000 1000 1000000 1000000000 1000000000000 1000000000000000 1000000000000000000]}")]
    [InlineData("a: [1kb, 1KB, 1ki, 1KiB, 1mb, 1Mi, 1gib, 1tb, 1pb, 1eb]",
        "{a:[1024 1024 1024 1024 1048576 1048576 1073741824 1099511627776 1125899906842624 1152921504606846976]}")]
    [InlineData("a: -1k", "{a:-1000}")]
    [InlineData("a: 1.5", "{a:1.5}")]
    [InlineData("a: -1.5", "{a:-1.5}")]
    [InlineData("a: 1kx", "{a:'1kx'}")]
    [InlineData("a: 30s", "{a:'30s'}")]
    [InlineData("a: 1h30m", "{a:'1h30m'}")]
    [InlineData("a: 2m", "{a:2000000}")]
    // Dates, addresses.
    [InlineData("a: 2006-01-02T15:04:05Z", "{a:2006-01-02T15:04:05}")]
    [InlineData("a: 127.0.0.1", "{a:'127.0.0.1'}")]
    [InlineData("a: 127.0.0.1:4222", "{a:'127.0.0.1:4222'}")]
    [InlineData("a: 0.0.0.0:-1", "{a:'0.0.0.0:-1'}")]
    [InlineData("a: 4222:1", "{a:'4222:1'}")]
    [InlineData("a: localhost:4222", "{a:'localhost:4222'}")]
    // Variables.
    [InlineData("x: 5\na: $x", "{x:5 a:5}")]
    [InlineData("x: 5\na { x: 6, b: $x }\nc: $x", "{x:5 a:{x:6 b:6} c:5}")]
    [InlineData("x: 5\na { b { c: $x } }", "{x:5 a:{b:{c:5}}}")]
    [InlineData("x: [1, 2]\ny: $x\na: [$y, $x]", "{x:[1 2] y:[1 2] a:[[1 2] [1 2]]}")]
    [InlineData("a: $NUMBER", "{a:42}")]
    [InlineData("a: $FLAG", "{a:true}")]
    [InlineData("a: $LIST", "{a:[1 2]}")]
    [InlineData("a: $INDIRECT", "{a:42}")]
    [InlineData("a: $EMPTY", "{a:''}")]
    [InlineData("a: \"$NUMBER\"", "{a:'$NUMBER'}")]
    [InlineData("a: '$NUMBER'", "{a:'$NUMBER'}")]
    [InlineData("a: x$NUMBER", "{a:'x$NUMBER'}")]
    [InlineData("a: $2a$11$UP3xizk94sWF9SHF/wkklOfBT9jphTGNrhZqz2OHoBdk9yO1kvErG", "{a:'$2a$11$UP3xizk94sWF9SHF/wkklOfBT9jphTGNrhZqz2OHoBdk9yO1kvErG'}")]
    [InlineData("a: $2b$11$x", "{a:'$2b$11$x'}")]
    [InlineData("a: $PHRASE", "{a:'a b'}")]
    // What web pages, word processors and other systems make of a file.
    [InlineData("id: shop\u00A0", "{id:'shop'}")]
    [InlineData("\u00A0a\u00A0=\u00A05\u00A0# x\nb {\u3000c: [1,\u20092]\u202F}", "{a:5 b:{c:[1 2]}}")]
    [InlineData("a: 'x\u00A0y'", "{a:'x\u00A0y'}")]
    [InlineData("\uFEFFa: 1\n\uFEFFb: 2", "{a:1 b:2}")]
    [InlineData("max_\u200Bpay\u00ADload: 5\u200B # don't\nb: x\u2060y", "{max_payload:5 b:'xy'}")]
    [InlineData("a: \"x\u200By\", b: 'x\u200By', c: \u200B1", "{a:'x\u200By' b:'x\u200By' c:1}")]
    [InlineData("\u201Ca\u201D: \u201Cx\\ty\u201D, b: \u2018x y\u2019, c: \u201Ex y\u201C, d: \u201Cx\"", "{a:'x\ty' b:'x y' c:'x y' d:'x'}")]
    [InlineData("a: Bob\u2019s", "{a:'Bob\u2019s'}")]
    [InlineData("a: 1\rb: [1\r2]\r# x\rc: (\rx\r)\r", "{a:1 b:[1 2] c:'\rx\r'}")]
    [InlineData("a: 1\u2028b: 2\u0085c: 3", "{a:1 b:2 c:3}")]
    // Includes.
    [InlineData("include sub/one.conf", "{one:1 two:2}")]
    [InlineData("include 'sub/one.conf'\nb: 1", "{one:1 two:2 b:1}")]
    [InlineData("INCLUDE \"sub/one.conf\"", "{one:1 two:2}")]
    [InlineData("one: 0\ninclude sub/one.conf\ntwo: 3", "{one:1 two:3}")]
    [InlineData("a { include sub/two.conf; b: 1 }", "{a:{two:2 b:1}}")]
    [InlineData("a {include sub/two.conf}", "{a:{two:2}}")]
    [InlineData("include sub/one.conf\na: $two", "{one:1 two:2 a:2}")]
    public void AText_MeansItsTree(string text, string? tree)
    {
        if (tree is null)
        {
            Assert.Throws<ConfigSyntaxException>(() => Parse(text));
        }
        else
        {
            Assert.Equal(tree, Show(Parse(text)));
        }
    }

    [Theory]
    [InlineData("=1", 1, 1, "expected a key before '='")]
    [InlineData("a", 1, 1, "expected a value after this key")]
    [InlineData("a: 1\n  b", 2, 3, "expected a value after this key")]
    [InlineData("a =\n1", 1, 4, "expected a value but found the end of the line")]
    [InlineData("a: 1 2", 1, 6, "expected a new line after the value, but found more text; put a value with spaces in quotes")]
    [InlineData("a: 1\n}\nb: 2", 2, 1, "this '}' ends no block")]
    [InlineData("a: {", 1, 5, "the block that begins on line 1 has no closing '}'")]
    [InlineData("{ a: 1\n", 2, 1, "the block that begins on line 1 has no closing '}'")]
    [InlineData("a: { b: 1 2 }", 1, 11, "expected ',', a new line or '}' after the value, but found more text; put a value with spaces in quotes")]
    [InlineData("a: { ] }", 1, 6, "expected a key or '}' in a block, but found ']'")]
    [InlineData("a: { = 1 }", 1, 6, "expected a key before '='")]
    [InlineData("a: { {} }", 1, 7, "expected a key before '{'")]
    [InlineData("a: [1 2]", 1, 7, "expected ',', a new line or ']' after the value, but found more text; put a value with spaces in quotes")]
    [InlineData("a: [,]", 1, 5, "expected a value or ']' in a list, but found ','")]
    [InlineData("a: [1, 2", 1, 9, "expected ',', a new line or ']' after the value, but found the end of the text; put a value with spaces in quotes")]
    [InlineData("a: \"x", 1, 6, "the string that begins on line 1 has no closing \"")]
    [InlineData("a: 'x", 1, 6, "the string that begins on line 1 has no closing '")]
    [InlineData("'a: 1", 1, 6, "the string that begins on line 1 has no closing '")]
    [InlineData("a: (\nx )\n", 3, 1, "the string that begins with '(' on line 1 has no closing ')' alone on a line")]
    [InlineData("a: \"x\\q\"", 1, 7, "invalid escape sequence; allowed are \\xXX and those of JSON. In '...' a backslash stands for itself")]
    [InlineData("a: \"\\u00z\"", 1, 9, "expected four hexadecimal digits after \\u, but found more text")]
    [InlineData("a: \"\\ud83d\"", 1, 11, "\\u stands for half of a surrogate pair")]
    [InlineData("a: \"\\x4z\"", 1, 8, "expected two hexadecimal digits after \\x, but found more text")]
    [InlineData("a: .5", 1, 4, "a number needs a digit before its '.'")]
    [InlineData("a: 5.", 1, 6, "a number needs a digit after its '.', but found the end of the text")]
    [InlineData("a: -x", 1, 5, "expected a digit after the '-', but found more text")]
    [InlineData("a: 1.5k", 1, 7, "expected a new line after the value, but found more text; put a value with spaces in quotes")]
    [InlineData("a: 1kbb", 1, 4, "unknown unit of a number; allowed are k, m, g, t, p and e, alone or with b, i or ib")]
    [InlineData("a: 9223372036854775808", 1, 4, "the number is out of range: a whole number has 64 bits")]
    [InlineData("a: 9223372036854775807k", 1, 4, "the number is out of range: a whole number has 64 bits")]
    [InlineData("a: 1-2", 1, 5, "expected a date such as 2006-01-02T15:04:05Z; put a string in quotes")]
    [InlineData("a: 2006-01-02", 1, 14, "expected a date such as 2006-01-02T15:04:05Z, but found the end of the text; put a string in quotes")]
    [InlineData("a: 2006-13-02T15:04:05Z", 1, 4, "invalid date; expected one such as 2006-01-02T15:04:05Z")]
    public void ABrokenText_IsReportedWhereItBreaks(string text, int line, int column, string message)
    {
        var failure = Assert.Throws<ConfigSyntaxException>(() => Parse(text));

        Assert.Equal("parse error: " + message, failure.Message);
        Assert.Equal(new SourceLocation("main.conf", line, column), failure.Location);
    }

    [Theory]
    [InlineData("a: 1\nb: $NOPE", "main.conf:2:4", "variable $NOPE is not set, in the file or in the environment")]
    [InlineData("a: $A\nA: 1", "main.conf:1:4", "variable $A is not set, in the file or in the environment")]
    [InlineData("x: 1\na: $X", "main.conf:2:4", "variable $X is not set, in the file or in the environment")]
    [InlineData("a { x: 1 }\nb: $x", "main.conf:2:4", "variable $x is not set, in the file or in the environment")]
    [InlineData("a: $CYCLE", "main.conf:1:4", "variable $CYCLE refers to itself")]
    [InlineData("password: $Ecret", "main.conf:1:11", "variable is not set, in the file or in the environment; put a secret that begins with '$' in quotes")]
    [InlineData("token: $EMPTY", "main.conf:1:8", "variable $EMPTY is empty, but a password, token or key cannot be")]
    [InlineData("include nope.conf", "main.conf:1:1", "include file \"nope.conf\" cannot be read: no such file or directory")]
    [InlineData("\ninclude self.conf", "self.conf:1:1", "include file \"self.conf\" includes itself")]
    [InlineData("include broken.conf", "broken.conf:2:3", "parse error: expected a key before '='")]
    [InlineData("include [", "main.conf:1:9", "parse error: expected the path of a file after include, but found '['")]
    [InlineData("include ''", "main.conf:1:11", "parse error: the path after include is empty")]
    [InlineData("include\nx", "main.conf:1:8", "parse error: expected the path of a file after include, but found the end of the line")]
    public void AVariableOrIncludeThatLeadsNowhere_IsReported(string text, string place, string message)
    {
        var failure = Assert.Throws<ConfigSyntaxException>(() => Parse(text));

        Assert.Equal(message, failure.Message);
        Assert.Equal(place, failure.Location.ToString());
    }

    [Fact]
    public void Keys_KnowTheirPlaces()
    {
        var map = Parse("a: 1\n  b: { c: 2 }\ninclude sub/two.conf");

        Assert.Equal("main.conf:2:3", map.Find("b")!.Location.ToString());
        Assert.Equal("main.conf:2:8", ((ConfigMap)map.Find("b")!.Value).Find("c")!.Location.ToString());
        Assert.Equal("sub/two.conf:1:1", map.Find("two")!.Location.ToString());
    }

    [Theory]
    [InlineData("\r")]
    [InlineData("\r\n")]
    [InlineData("\u2028")]
    public void Lines_AreCounted_HoweverTheyEnd(string end) =>
        Assert.Equal("main.conf:3:3", Assert.Throws<ConfigSyntaxException>(() => Parse($"a: 1{end}{end}  = 1")).Location.ToString());

    [Fact]
    public void NestingWithoutEnd_IsAnErrorAndNoOverflow()
    {
        var failure = Assert.Throws<ConfigSyntaxException>(() => Parse("a: " + new string('[', 100_000)));

        Assert.Contains("nested more than 64 deep", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void NestingAcrossIncludes_CountsTogether()
    {
        var context = new ConfigReadContext(
            static _ => null, static path => $"{string.Concat(Enumerable.Repeat("a {", 60))} include x{path}\n{new string('}', 60)}", SecretKeys.Contain);

        var failure = Assert.Throws<ConfigSyntaxException>(() => ConfigParser.ParseFile("main.conf", context));
        Assert.Contains("includes and variables are nested more than 64 deep", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[$NAMEx]")]
    [InlineData("{ include main.conf\n}")]
    public void VariablesThatLeadOnWithoutEnd_AreReadAsTextsInTheEnd(string value)
    {
        var context = new ConfigReadContext(name => value.Replace("NAME", name, StringComparison.Ordinal), static _ => "a: $x", SecretKeys.Contain);

        Assert.IsType<ConfigText>(Assert.Single(ConfigParser.ParseFile("main.conf", context).Entries).Value);
    }

    [Fact]
    public void ATextCutAnywhere_IsReadOrRefusedButNeverHangs()
    {
        const string Text = "a: { b: [1, \"x\\t\", 'y'], c: (\nz\n) } # w\ninclude sub/two.conf\nd: 2006-01-02T15:04:05Z, e: -1.5; f: 1kb\ng: $NUMBER";

        for (var length = 0; length <= Text.Length; length++)
        {
            var failure = Record.Exception(() => Parse(Text[..length]));
            Assert.True(failure is null or ConfigSyntaxException, $"cut at {length}: {failure}");
        }
    }

    [Fact]
    public void AnyText_IsReadOrRefused()
    {
        string[] pieces =
            ["a", "b", "1", "-", ".", "k", "$", "$a", "=", ":", "{", "}", "[", "]", "(", ")", "\"", "'", "\\", ",", ";", "\n", " ", "#", "//", "include ",
                "\0", "é"];

        Gen.Int[0, pieces.Length - 1].Array[0, 40].ForAll(
            choices => IsReadOrRefused(string.Concat(choices.Select(choice => pieces[choice]))),
            cases: 20_000);
    }

    private static bool IsReadOrRefused(string text)
    {
        try
        {
            return Parse(text) is not null;
        }
        catch (ConfigSyntaxException)
        {
            return true;
        }
    }

    private static ConfigMap Parse(string text)
    {
        var files = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["main.conf"] = text,
            ["sub/one.conf"] = "one: 1\ninclude two.conf",
            ["sub/two.conf"] = "two: 2",
            ["self.conf"] = "include self.conf",
            ["broken.conf"] = "\n  = 1",
        };
        var variables = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["NUMBER"] = "42",
            ["FLAG"] = "yes",
            ["LIST"] = "[1, 2]",
            ["INDIRECT"] = "$NUMBER",
            ["EMPTY"] = "",
            ["CYCLE"] = "$CYCLE2",
            ["CYCLE2"] = "$CYCLE",
            ["PHRASE"] = "a b",
        };
        return ConfigParser.ParseFile("main.conf", new ConfigReadContext(
            name => variables.GetValueOrDefault(name),
            path => files.GetValueOrDefault(path) ?? throw new FileNotFoundException(null, path),
            SecretKeys.Contain));
    }

    private static string Show(ConfigValue value) => value switch
    {
        ConfigMap map => "{" + string.Join(' ', map.Entries.Select(entry => $"{entry.Key}:{Show(entry.Value)}")) + "}",
        ConfigArray array => "[" + string.Join(' ', array.Items.Select(Show)) + "]",
        ConfigString text => $"'{text.Text}'",
        ConfigInteger integer => integer.Number.ToString(CultureInfo.InvariantCulture),
        ConfigFloat number => number.Number.ToString(CultureInfo.InvariantCulture),
        ConfigBoolean boolean => boolean.IsTrue ? "true" : "false",
        ConfigText text => Show(text.Meaning!),
        ConfigDate date => date.Time.ToString("yyyy-MM-ddTHH:mm:ss", CultureInfo.InvariantCulture),
        _ => throw new InvalidOperationException(value.Kind),
    };
}
