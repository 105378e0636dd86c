using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>
/// Parts of the pages that are printed from the code, between <c>&lt;!-- printed: name --&gt;</c> and <c>&lt;!-- end --&gt;</c>. Tests compare them, and
/// rewrite them if <c>BAYOU_PRINT_PAGES=1</c> is in the environment.
/// </summary>
internal static class PrintedText
{
    private static readonly Lock Gate = new();

    /// <summary>Compares the part of this name with the given text, or writes it.</summary>
    public static void Check(string page, string name, string text) => Check(page, name, _ => text);

    /// <summary>Compares the part of this name with what <paramref name="print"/> makes of it, or writes that.</summary>
    public static void Check(string page, string name, Func<string, string> print)
    {
        lock (Gate)
        {
            var before = SourceTree.Read(page);
            var begin = $"<!-- printed: {name} -->\n";
            var start = before.IndexOf(begin, StringComparison.Ordinal) + begin.Length;
            Assert.True(start >= begin.Length, $"{page} has no line {begin}");
            var end = before.IndexOf("<!-- end -->", start, StringComparison.Ordinal);
            CheckFile(page, before[..start] + print(before[start..end]) + before[end..]);
        }
    }

    /// <summary>Compares a file that is printed as a whole with the given text, or writes it.</summary>
    public static void CheckFile(string path, string text)
    {
        if (Environment.GetEnvironmentVariable("BAYOU_PRINT_PAGES") == "1")
        {
            File.WriteAllText(SourceTree.Absolute(path), text);
            return;
        }

        Assert.True(SourceTree.Read(path) == text, $"{path} is not what the code says. Print it anew: BAYOU_PRINT_PAGES=1 ./test.sh Unit 'Printed*'");
    }
}
