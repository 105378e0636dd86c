using System.Globalization;

namespace Bayou.Start;

/// <summary>A place in a method, with how often it was passed or with a sample of the classes that were called there.</summary>
internal readonly record struct Probe(int Kind, int Offset, int Other)
{
    public const int BlockCount = 65, EdgeCount = 385, CallCount = 177, Classes = 195;
}

/// <summary>The probes of one method, in the runtime's order, summed over all servers.</summary>
internal sealed class Counts
{
    public OrderedDictionary<Probe, (long Count, List<string> Classes)> Probes { get; } = [];

    /// <summary>The length of the method's code.</summary>
    public int CodeBytes { get; private init; }

    /// <summary>Whether a call was made at a place where the runtime samples classes.</summary>
    public bool HasCalls => Probes.Any(static pair => pair is { Key.Kind: Probe.CallCount, Value.Count: > 0 });

    public long Highest => Probes.Values.Select(static probe => probe.Count).DefaultIfEmpty().Max();

    /// <summary>Reads the files that <c>DOTNET_WritePGOData</c> makes. The result goes by <see cref="MethodName.Title"/>.</summary>
    public static Dictionary<string, Counts> Read(IEnumerable<string> paths)
    {
        var all = new Dictionary<string, Counts>(StringComparer.Ordinal);
        var (name, codeBytes, method, probe) = ("", 0, new Counts(), default(Probe?));
        foreach (var line in paths.SelectMany(File.ReadLines))
        {
            switch (line.Split(' ', 2))
            {
                case ["@@@", var text]:
                    codeBytes = Convert.ToInt32(text.Split(' ')[5], fromBase: 16);
                    break;
                case ["MethodName:", var text]:
                    name = text;
                    break;
                case ["Signature:", var text]:
                    all[$"{name} {text}"] = method = all.GetValueOrDefault($"{name} {text}") ?? new() { CodeBytes = codeBytes };
                    break;
                case ["Schema", var text]:
                    // It takes its place now, since its first sample may come from a later server.
                    if ((probe = ParseProbe(text)) is { } placed)
                    {
                        method.Add(placed, 0);
                    }

                    break;
                case ["TypeHandle:", not "NULL" and var text] when probe is { } sampled:
                    method.Add(sampled, 0).Add(text);
                    break;
                case [var text] when probe is { } counted && long.TryParse(text, CultureInfo.InvariantCulture, out var count):
                    method.Add(counted, count);
                    break;
            }
        }

        return all;
    }

    /// <returns>Null for the kinds that a profile does without: the targets of delegates, and the lengths of copies.</returns>
    private static Probe? ParseProbe(string text) => text.Split(' ') is [_, var kind, _, var offset, _, _, _, var other]
        && int.Parse(kind, CultureInfo.InvariantCulture) is (Probe.BlockCount or Probe.EdgeCount or Probe.CallCount or Probe.Classes) and var known
        ? new Probe(known, (int)uint.Parse(offset, CultureInfo.InvariantCulture), (int)uint.Parse(other, CultureInfo.InvariantCulture))
        : null;

    private List<string> Add(Probe probe, long count)
    {
        var (before, classes) = Probes.GetValueOrDefault(probe, (0, []));
        Probes[probe] = (before + count, classes);
        return classes;
    }
}
