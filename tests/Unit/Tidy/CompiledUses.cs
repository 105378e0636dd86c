using System.Collections.Concurrent;
using ArchUnitNET.Loader;
using Mono.Cecil;

namespace Bayou.Unit.Tidy;

/// <summary>Finds which types of a project use which, in its compiled assembly. Constants are not seen, since the compiler copies their values.</summary>
internal static class CompiledUses
{
    private static readonly ConcurrentDictionary<string, Lazy<TypeUse[]>> Known = new(StringComparer.Ordinal);

    public static IReadOnlyList<TypeUse> Of(string project) =>
        Known.GetOrAdd(project == "Silo" ? "bayou" : $"Bayou.{project}", static assembly => new(() => Load(assembly))).Value;

    private static TypeUse[] Load(string assembly)
    {
        var types = new ArchLoader().WithoutArchitectureCache().LoadFilteredDirectory(AppContext.BaseDirectory, $"{assembly}.dll").Build().Types
            .ToDictionary(static type => type.FullName, StringComparer.Ordinal);
        var declared = types.Values.SelectMany(static type => type.Dependencies.Select(use => (User: type.FullName, Used: use.Target.FullName)));
        using var module = ModuleDefinition.ReadModule(Path.Combine(AppContext.BaseDirectory, $"{assembly}.dll"));
        return
        [
            .. declared.Concat(module.GetTypes().SelectMany(UsesInBodies)).Select(static use => (User: Outermost(use.User), Used: Outermost(use.Used)))
                .Distinct().Where(use => types.ContainsKey(use.User) && types.ContainsKey(use.Used))
                .Select(static use => new TypeUse(use.User, use.Used)),
        ];
    }

    /// <summary>ArchUnitNET does not look into async lambdas, nor into any async method of a release build. So the instructions are read once more.</summary>
    private static IEnumerable<(string User, string Used)> UsesInBodies(TypeDefinition type) =>
        from method in type.Methods
        where method.HasBody
        from instruction in method.Body.Instructions
        from used in NamesIn(instruction.Operand)
        select (type.FullName, used);

    private static IEnumerable<string> NamesIn(object? operand) => operand switch
    {
        GenericInstanceType type => type.GenericArguments.Append(type.ElementType).SelectMany(NamesIn),
        TypeSpecification type => NamesIn(type.ElementType),
        TypeReference type => [type.FullName],
        GenericInstanceMethod method => method.GenericArguments.Append(method.DeclaringType).SelectMany(NamesIn),
        MemberReference member => NamesIn(member.DeclaringType),
        _ => [],
    };

    private static string Outermost(string type) => type.Split('+', '/')[0];
}

/// <summary>One type uses another; both by their full names. A nested type counts as the type around it.</summary>
internal readonly record struct TypeUse(string User, string Used);
