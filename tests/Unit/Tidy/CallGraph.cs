using System.Runtime.CompilerServices;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Bayou.Unit.Tidy;

/// <summary>
/// Finds the methods that can call themselves, in compiled assemblies. A method counts as calling its lambdas and its state machine. Calls of delegates and of
/// interfaces are not followed: every wrapper and every callback would look like a cycle.
/// </summary>
internal sealed class CallGraph
{
    private readonly Dictionary<MethodDefinition, List<MethodDefinition>> _calls = [];
    private readonly Dictionary<MethodReference, MethodDefinition?> _resolved = [];
    private readonly Dictionary<MethodDefinition, string> _names = [];

    public CallGraph(IEnumerable<string> assemblyFiles)
    {
        using var resolver = new Assemblies();
        var files = assemblyFiles.ToList();
        resolver.AddSearchDirectory(Path.GetDirectoryName(files[0]));
        var types = files.Select(file => resolver.Resolve(new AssemblyNameReference(Path.GetFileNameWithoutExtension(file), new Version())))
            .SelectMany(static assembly => assembly.MainModule.GetTypes()).Where(IsOurs);
        foreach (var method in types.SelectMany(static type => type.Methods))
        {
            _names[method] = NameOf(method);
            CallsOf(method).AddRange(CalledBy(method));
            foreach (var overridden in OverriddenBy(method))
            {
                CallsOf(overridden).Add(method);
            }
        }
    }

    /// <summary>Each set of methods that call each other, as <c>Type.Method</c>, sorted.</summary>
    public List<string[]> FindCycles()
    {
        var (order, cycles) = (new Dictionary<MethodDefinition, int>(), new List<string[]>());
        var open = new Stack<MethodDefinition>();
        foreach (var method in _calls.Keys)
        {
            Visit(method);
        }

        return cycles;

        // Tarjan's algorithm. Returns the earliest open method that this one reaches.
        int Visit(MethodDefinition method)
        {
            if (order.TryGetValue(method, out var own))
            {
                return own;
            }

            var earliest = own = order[method] = order.Count;
            open.Push(method);
            foreach (var called in _calls.GetValueOrDefault(method) ?? [])
            {
                earliest = Math.Min(earliest, Visit(called));
            }

            if (earliest < own)
            {
                return earliest;
            }

            List<MethodDefinition> members = [];
            while (members.LastOrDefault() != method)
            {
                members.Add(open.Pop());
                order[members[^1]] = int.MaxValue;
            }

            if (members.Count > 1 || _calls.GetValueOrDefault(method)?.Contains(method) == true)
            {
                cycles.Add([.. members.Select(member => _names[member]).Distinct().Order(StringComparer.Ordinal)]);
            }

            return int.MaxValue;
        }
    }

    private List<MethodDefinition> CallsOf(MethodDefinition method) => _calls.TryGetValue(method, out var calls) ? calls : _calls[method] = [];

    private IEnumerable<MethodDefinition> CalledBy(MethodDefinition method)
    {
        var steps = method.CustomAttributes.Where(static mark => mark.AttributeType.Name.EndsWith(nameof(StateMachineAttribute), StringComparison.Ordinal))
            .SelectMany(static mark => ((TypeReference)mark.ConstructorArguments[0].Value).Resolve().Methods).Where(static step => step.Name == "MoveNext");
        var called =
            from instruction in method.HasBody ? method.Body.Instructions : []
            let callee = Resolve(instruction.Operand as MethodReference)
            where callee is not null && !IsBaseCall(instruction, callee)
            select callee;
        return called.Concat(steps);

        bool IsBaseCall(Instruction instruction, MethodDefinition callee) =>
            instruction.OpCode == OpCodes.Call && callee.IsVirtual && callee.Name == method.Name && callee.DeclaringType != method.DeclaringType;
    }

    private MethodDefinition? Resolve(MethodReference? method) => method is null ? null
        : _resolved.TryGetValue(method, out var known) ? known
        : _resolved[method] = IsOurs(method.DeclaringType) ? method.Resolve() : null;

    /// <summary>The virtual methods of base classes whose calls may arrive at this one. What the compiler writes for records is left out.</summary>
    private static IEnumerable<MethodDefinition> OverriddenBy(MethodDefinition method)
    {
        var isOverride = method is { IsVirtual: true, IsNewSlot: false }
            && !method.CustomAttributes.Any(static mark => mark.AttributeType.Name == nameof(CompilerGeneratedAttribute));
        for (var type = method.DeclaringType.BaseType; isOverride && IsOurs(type); type = type.Resolve().BaseType)
        {
            foreach (var above in type.Resolve().Methods.Where(other => other.IsVirtual && other.Name == method.Name))
            {
                yield return above;
            }
        }
    }

    private static bool IsOurs(TypeReference? type) => type?.FullName.StartsWith("Bayou.", StringComparison.Ordinal) == true;

    /// <summary>Generated methods and classes have the name of their method between angle brackets.</summary>
    private static string NameOf(MethodDefinition method)
    {
        var (type, name) = (method.DeclaringType, method.Name);
        for (; type.Name.StartsWith('<'); type = type.DeclaringType)
        {
            name = name.StartsWith('<') ? name : type.Name;
        }

        return $"{type.Name.Split('`')[0]}.{name.TrimStart('<').Split('>')[0].Split('.')[^1]}";
    }

    /// <summary>Opens each assembly once, whichever version is asked for, so that all calls of a method find the same object.</summary>
    private sealed class Assemblies : DefaultAssemblyResolver
    {
        public override AssemblyDefinition Resolve(AssemblyNameReference name) => base.Resolve(new AssemblyNameReference(name.Name, new Version()));
    }
}
