using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>The folders of the NATS server form layers. A folder uses only itself and the layers before its own, so none can be part of a cycle.</summary>
public sealed class LayerTests
{
    private const string Folder = "Gateway/Nats/";
    private const string Namespace = "Bayou.Gateway";

    /// <summary>The files of the project's own folder, which put all others together.</summary>
    private const string Root = "";

    private static readonly string[][] Layers =
    [
        ["Settings"],
        ["Protocol"],
        ["Transports", "Permissions"],
        ["Routing"],
        ["Accounts"],
        ["Logins"],
        ["Clients", "Peers"],
        ["SystemServices"],
        ["Listeners"],
        [Root],
    ];

    [Fact]
    public void AFolder_UsesOnlyTheLayersBeforeItsOwn()
    {
        var uses = CompiledUses.Of("Gateway").Where(static use => IsOurs(use.User) && IsOurs(use.Used)).ToList();
        Assert.NotEmpty(uses);
        var upward = string.Join('\n',
            from use in uses
            let user = FolderOf(use.User)
            let used = FolderOf(use.Used)
            where user != used && LayerOf(used) >= LayerOf(user)
            select $"{use.User} uses {use.Used}");
        Assert.True(upward.Length == 0, upward);
    }

    /// <summary>The layers are checked by namespace, which says something about folders only if the two agree.</summary>
    [Fact]
    public void EveryFile_HasTheNamespaceOfItsFolder() => Assert.DoesNotContain(Files(), static path =>
    {
        var expected = string.Join('.', [Namespace, .. path.Split('/')[..^1]]);
        return !SourceTree.Read(Folder + path).Contains($"namespace {expected};", StringComparison.Ordinal);
    });

    [Fact]
    public void EveryFolder_IsInOneLayer() => Assert.Equal(
        Layers.SelectMany(static layer => layer).Order(StringComparer.Ordinal),
        Files().Select(static path => path.Split('/') is [var folder, _, ..] ? folder : Root).Distinct().Order(StringComparer.Ordinal));

    private static IEnumerable<string> Files() =>
        SourceTree.Files(".cs").Where(static path => path.StartsWith(Folder, StringComparison.Ordinal)).Select(static path => path[Folder.Length..]);

    /// <summary>The compiler and its generators add types in other namespaces.</summary>
    private static bool IsOurs(string type) => type.StartsWith(Namespace + ".", StringComparison.Ordinal);

    private static string FolderOf(string type) => type[(Namespace.Length + 1)..].Split('.') is [var folder, _, ..] ? folder : Root;

    private static int LayerOf(string folder) => Array.FindIndex(Layers, layer => layer.Contains(folder));
}
