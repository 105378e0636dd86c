using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Xunit;

namespace Bayou.Unit.Deployment;

/// <summary>The single file lacks parts of the framework, and one that is needed would be missed only at its first use.</summary>
public sealed class SingleFileTests
{
    [Fact]
    public void WhatIsLeftOut_IsReferredToByNoAssemblyOfTheServer()
    {
        var profile = XDocument.Load(Path.Combine(RepositoryRoot.Path, "Silo", "Properties", "PublishProfiles", "linux-x64.pubxml"));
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
}
