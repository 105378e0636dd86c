using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>Names in the Dockerfile exist; the test needs no container engine.</summary>
[Trait("Features", "F7")]
public sealed class ContainerTests
{
    private static readonly string[] Instructions = SourceTree.Read("Dockerfile").Split('\n');

    [Fact]
    public void EveryCopiedPath_Exists()
    {
        var sources = Instructions
            .Where(line => line.StartsWith("COPY ", StringComparison.Ordinal) && !line.Contains("--from=", StringComparison.Ordinal))
            .SelectMany(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1..^1])
            .ToList();

        Assert.NotEmpty(sources);
        Assert.All(sources, path => Assert.True(SourceTree.Exists(path), path));
    }

    [Fact]
    public void EveryProjectThatTheServerNeeds_IsCopiedBeforeTheRestore()
    {
        var copied = Instructions.TakeWhile(line => !line.Contains("dotnet restore", StringComparison.Ordinal)).ToList();
        Assert.All(ProjectTests.Program, project =>
            Assert.Contains(copied, line => line.StartsWith($"COPY {ProjectTests.PathOf(project)} ", StringComparison.Ordinal)));
    }

    [Fact]
    public void Program_IsWhatTheProjectBuilds()
    {
        Assert.Contains("<AssemblyName>bayou</AssemblyName>", SourceTree.Read("Silo/Silo.csproj"), StringComparison.Ordinal);
        Assert.Contains("ENTRYPOINT [\"/app/bayou\"]", Instructions);
        Assert.Contains(Instructions, line => line.Contains("dotnet publish Silo/Silo.csproj", StringComparison.Ordinal)
            && line.EndsWith("-o /app", StringComparison.Ordinal));
    }

    [Fact]
    public void Ports_AreTheServers()
    {
        Assert.Contains($"EXPOSE {new GatewayOptions().Port} 8222", Instructions);
        Assert.Contains("CMD [\"-m\", \"8222\"]", Instructions);
    }

    [Fact]
    public void Volume_IsTheWorkingDirectory()
    {
        Assert.Contains("VOLUME /var/lib/bayou", Instructions);
        Assert.Contains("WORKDIR /var/lib/bayou", Instructions);
    }
}
