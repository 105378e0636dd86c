using System.Globalization;
using System.Reflection;

namespace Bayou.Start;

/// <summary>Names a method so that another process with the same assemblies finds it.</summary>
/// <param name="Title">Its name and signature in the runtime's file of counts. All forms of a generic method have the same.</param>
/// <param name="Owner">Its type, with the assembly.</param>
/// <param name="Token">Its row in that assembly.</param>
/// <param name="Arguments">The type arguments of a generic method, each after a tab.</param>
internal sealed record MethodName(string Title, string Owner, int Token, string Arguments)
{
    public bool IsGeneric => Arguments.Length > 0 || Owner.Contains("[[", StringComparison.Ordinal);

    public static MethodName Of(string title, MethodBase method) => new(
        title,
        method.DeclaringType!.AssemblyQualifiedName!,
        method.MetadataToken,
        method.IsGenericMethod ? string.Concat(method.GetGenericArguments().Select(static type => $"\t{type.AssemblyQualifiedName}")) : "");

    /// <summary>Finds a method of the runtime's core library by its title. The runtime has compiled many of them before anything could listen.</summary>
    /// <exception cref="TypeLoadException">That library has no such method, or it is generic.</exception>
    public static MethodName Find(string title, int codeBytes)
    {
        const BindingFlags All = BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        var path = title.Split(' ')[0].Replace("..", ". ", StringComparison.Ordinal);
        var (owner, name) = (path[..path.LastIndexOf('.')], path[(path.LastIndexOf('.') + 1)..].Replace(' ', '.'));
        return Type.GetType(owner.Split('[')[0])?.GetMember(name, All).OfType<MethodBase>()
            .Where(method => !method.IsGenericMethod && method.GetMethodBody()?.GetILAsByteArray()?.Length == codeBytes).ToList() is [var only]
            ? new(title, owner, only.MetadataToken, "")
            : throw new TypeLoadException($"No single method fits {title}.");
    }

    public static MethodName Parse(string line)
    {
        var parts = line.Split('\t', 4);
        return new(parts[0], parts[1], int.Parse(parts[2], CultureInfo.InvariantCulture), parts.Length > 3 ? $"\t{parts[3]}" : "");
    }

    public override string ToString() => $"{Title}\t{Owner}\t{Token}{Arguments}";
}
