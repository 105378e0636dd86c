using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Xunit;

namespace Bayou.TestKit;

/// <summary>Data that are not in the repository: the folder that BAYOU_TESTDATA names, or <c>shared</c> beside the repository.</summary>
public static class TestData
{
    public static string Root { get; } = Environment.GetEnvironmentVariable("BAYOU_TESTDATA") is { Length: > 0 } named ? named : Default();

    /// <summary>Skips a test whose data are missing. Where BAYOU_REQUIRE_DATA is set, it fails instead.</summary>
    public static void Require([DoesNotReturnIf(false)] bool areThere, string reason)
    {
        Assert.True(areThere || Environment.GetEnvironmentVariable("BAYOU_REQUIRE_DATA") is null or "", reason);
        Assert.SkipUnless(areThere, reason);
    }

    private static string Default() => typeof(TestData).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>()
        .Single(static attribute => attribute.Key == "TestData")
        .Value!;
}
