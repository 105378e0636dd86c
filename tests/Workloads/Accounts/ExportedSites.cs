using System.Text.Json.Nodes;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Accounts;

/// <summary>
/// The sites at which one account shares subjects with another: all regions, which need the same accounts, or one leaf. On both sides of a leaf's connection
/// each message would be imported twice.
/// </summary>
internal sealed class ExportedSites
{
    public ExportedSites(World world, Random random)
    {
        Home = random.Chance(0.5) ? world.Main : random.Pick(world.Sites);
        All = Home.Role == SiteRole.Leaf ? [Home] : world.Regions;
        Exporter = random.Pick(world.Accounts);
        Importer = world.Accounts.Find(account => account != Exporter)!;
    }

    public Site Home { get; }

    public List<Site> All { get; }

    public Account Exporter { get; }

    public Account Importer { get; }

    /// <summary>Exports a subject and imports it.</summary>
    /// <param name="kind"><c>stream</c> or <c>service</c>.</param>
    /// <param name="subject">In the exporter's account.</param>
    /// <param name="export">Further keys of the export.</param>
    /// <param name="import">Further keys of the import.</param>
    public void Share(string kind, string subject, JsonObject? export = null, JsonObject? import = null)
    {
        All.ForEach(site => ListOf(site, Exporter, "exports").Add(new JsonObject { [kind] = subject }.Merge(export ?? [])));
        Import(kind, subject, import);
    }

    public void Import(string kind, string subject, JsonObject? import) => All.ForEach(site => ListOf(site, Importer, "imports").Add(
        new JsonObject { [kind] = new JsonObject { ["account"] = Exporter.Name, ["subject"] = subject } }.Merge(import ?? [])));

    public void RemoveImport(string kind, string subject) =>
        All.ForEach(site => ListOf(site, Importer, "imports").RemoveAll(import => (string?)import![kind]?["subject"] == subject));

    public override string ToString() => $"from {Exporter} to {Importer} at {string.Join(" and ", All)}";

    private static JsonArray ListOf(Site site, Account account, string list) => site.Settings.Block("accounts").Block(account.Name).List(list);
}
