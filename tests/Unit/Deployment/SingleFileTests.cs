using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Deployment;

/// <summary>The recipe of the single file. Its mistakes would show only in a release, since no test starts that file.</summary>
public sealed class SingleFileTests
{
    private static readonly string Recipe = Path.Combine(RepositoryRoot.Path, "Silo", "Properties", "PublishProfiles", "linux-x64.pubxml");

    /// <summary>A part of the framework that is needed and left out would be missed only at its first use.</summary>
    [Fact]
    public void WhatIsLeftOut_IsReferredToByNoAssemblyOfTheServer()
    {
        var profile = XDocument.Load(Recipe);
        var pattern = profile.Descendants("UnusedAssemblies").Single().Parent!.Elements().Reverse()
            .Aggregate("$(UnusedAssemblies)", static (text, property) => text.Replace($"$({property.Name})", property.Value, StringComparison.Ordinal));
        var isLeftOut = new Regex(pattern, RegexOptions.NonBacktracking);
        var users = new Dictionary<string, string>(StringComparer.Ordinal) { ["bayou"] = "" };
        for (var open = new Queue<string>(users.Keys); open.TryDequeue(out var user);)
        {
            foreach (var name in Assembly.Load(user).GetReferencedAssemblies().Select(static reference => reference.Name!))
            {
                // These two only forward to every part of the framework.
                if (name is not ("netstandard" or "mscorlib") && users.TryAdd(name, user))
                {
                    open.Enqueue(name);
                }
            }
        }

        Assert.Matches(isLeftOut, "System.Net.Mail");
        Assert.Contains("Newtonsoft.Json", users.Keys);
        Assert.Empty(users.Where(pair => isLeftOut.IsMatch(pair.Key)).Select(static pair => $"{pair.Value} uses {pair.Key}"));
    }

    /// <summary>The real compiler takes minutes, so a target with the name and the inputs of the SDK's stands in for it.</summary>
    [Fact]
    [Trait("Kind", "Process")]
    [Trait("Stage", "extended")]
    public async Task OtherCountsOrNone_CompileTheProgramAgain()
    {
        using var folder = new TemporaryDirectory();
        var cancellation = TestContext.Current.CancellationToken;
        await File.WriteAllTextAsync(folder.File("Counts.mibc"), "", cancellation);
        var project = $"""
            <Project>
              <Import Project="{Recipe}" />
              <Target Name="_CreateR2RImages" Inputs="$(MSBuildAllProjects);@(PublishReadyToRunPgoFiles)" Outputs="program">
                <WriteLinesToFile File="program" Lines="with [$(CountsProfile)]" />
              </Target>
            </Project>
            """;
        await File.WriteAllTextAsync(folder.File("Program.proj"), project, cancellation);

        foreach (var counts in (string[])["", "Counts.mibc", "Counts.mibc", ""])
        {
            await Programs.RunAsync(["dotnet", "msbuild", "Program.proj", "-t:_CreateR2RImages", $"-p:CountsProfile={counts}"], folder.Path);
        }

        Assert.Equal(["with []", "with [Counts.mibc]", "with []"], await File.ReadAllLinesAsync(folder.File("program"), cancellation));
    }
}
