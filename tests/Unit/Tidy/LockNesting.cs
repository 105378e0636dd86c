using Mono.Cecil;
using Mono.Cecil.Cil;

namespace Bayou.Unit.Tidy;

/// <summary>
/// Finds which locks are taken while another is held, in compiled assemblies. A lock has the name of the class that holds its field, followed by the field
/// unless that is <c>_gate</c>. Calls of interfaces and virtual methods are followed to every implementation, and async methods to their end. Delegates are
/// not followed.
/// </summary>
internal sealed class LockNesting
{
    private readonly Dictionary<string, Body> _bodies = new(StringComparer.Ordinal);

    public LockNesting(IEnumerable<string> assemblyFiles)
    {
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(AppContext.BaseDirectory);
        foreach (var file in assemblyFiles)
        {
            using var module = ModuleDefinition.ReadModule(file, new ReaderParameters { AssemblyResolver = resolver });
            foreach (var method in module.GetTypes().Where(IsOurs).SelectMany(static type => type.Methods).Where(static method => method.HasBody))
            {
                Read(method);
            }
        }
    }

    /// <summary>Each pair of different locks of which one can be taken directly under the other, with the calls that lead there.</summary>
    public IEnumerable<(string Outer, string Inner, string Path)> FindPairs()
    {
        foreach (var regions in _bodies.Values.SelectMany(static body => body.Regions).GroupBy(static region => region.Lock, StringComparer.Ordinal))
        {
            var (seen, found) = (new HashSet<string>(StringComparer.Ordinal), new HashSet<string>(StringComparer.Ordinal) { regions.Key });
            var open = new Queue<(Body Body, string Path)>(regions.Select(static region => (region.Inside, region.Inside.Name)));
            while (open.TryDequeue(out var next))
            {
                foreach (var region in next.Body.Regions.Where(region => found.Add(region.Lock)))
                {
                    yield return (regions.Key, region.Lock, next.Path);
                }

                foreach (var called in next.Body.Calls.Where(seen.Add).Select(_bodies.GetValueOrDefault).OfType<Body>())
                {
                    open.Enqueue((called, $"{next.Path} > {called.Name}"));
                }
            }
        }
    }

    private void Read(MethodDefinition method)
    {
        var body = BodyOf(method);
        foreach (var overridden in OverriddenBy(method))
        {
            BodyOf(overridden).Calls.Add(method.FullName);
        }

        body.Calls.UnionWith(
            from attribute in method.CustomAttributes
            where attribute.AttributeType.Name.EndsWith("StateMachineAttribute", StringComparison.Ordinal)
            from step in ((TypeReference)attribute.ConstructorArguments[0].Value).Resolve().Methods
            where step.Name == "MoveNext"
            select step.FullName);

        var held = new Stack<(Body Inside, int End)>([(body, int.MaxValue)]);
        var field = string.Empty;
        foreach (var instruction in method.Body.Instructions)
        {
            while (instruction.Offset >= held.Peek().End)
            {
                held.Pop();
            }

            switch (instruction.Operand)
            {
                case MethodReference { Name: "EnterScope" } or MethodReference { Name: "Enter", DeclaringType.Name: nameof(Monitor) }
                    when EndOfLock(method, instruction) is { } end:
                    var inside = new Body(body.Name);
                    held.Peek().Inside.Regions.Add((field, inside));
                    held.Push((inside, end));
                    break;
                case MethodReference called when IsOurs(called.DeclaringType) && instruction.OpCode.FlowControl == FlowControl.Call:
                    field = called.Name.StartsWith("get_", StringComparison.Ordinal) ? $"{NameOf(called.DeclaringType)}.{called.Name[4..]}" : field;
                    held.Peek().Inside.Calls.Add(called.Resolve().FullName);
                    break;
                case FieldReference read when instruction.OpCode.Code == Code.Ldfld && !read.Name.StartsWith('<'):
                    field = read.Name == "_gate" ? NameOf(read.DeclaringType) : $"{NameOf(read.DeclaringType)}.{read.Name}";
                    break;
            }
        }
    }

    private Body BodyOf(MethodDefinition method) => _bodies.TryGetValue(method.FullName, out var body)
        ? body
        : _bodies[method.FullName] = new Body($"{NameOf(method.DeclaringType)}.{method.Name}");

    /// <summary>The offset at which a lock is released: the end of the innermost <c>try</c> that begins right behind its entry, or just before it.</summary>
    private static int? EndOfLock(MethodDefinition method, Instruction entry) => method.Body.ExceptionHandlers
        .Where(handler => handler.HandlerType == ExceptionHandlerType.Finally && handler.TryEnd.Offset > entry.Offset)
        .MinBy(handler => Math.Abs(handler.TryStart.Offset - entry.Next.Offset))?.TryEnd.Offset;

    private static IEnumerable<MethodDefinition> OverriddenBy(MethodDefinition method)
    {
        List<TypeReference?> above = [];
        for (var type = method.DeclaringType; method.IsVirtual && type is not null; type = IsOurs(type.BaseType) ? type.BaseType.Resolve() : null)
        {
            above.AddRange(type.Interfaces.Select(static face => face.InterfaceType).Append(type.BaseType));
        }

        // An explicit implementation has the name of its interface before its own.
        return above.Where(IsOurs).SelectMany(static type => type!.Resolve().Methods)
            .Where(other => other.Name == method.Name.Split('.')[^1] && other.Parameters.Count == method.Parameters.Count);
    }

    private static bool IsOurs(TypeReference? type) => type?.FullName.StartsWith("Bayou.", StringComparison.Ordinal) == true;

    private static string NameOf(TypeReference type) => type.Name.StartsWith('<') && type.IsNested ? NameOf(type.DeclaringType) : type.Name.Split('`')[0];

    /// <summary>A method, or the block of a <c>lock</c>: the calls that it makes and the locks that it takes, without what happens under those.</summary>
    private sealed record Body(string Name)
    {
        public HashSet<string> Calls { get; } = new(StringComparer.Ordinal);

        public List<(string Lock, Body Inside)> Regions { get; } = [];
    }
}
