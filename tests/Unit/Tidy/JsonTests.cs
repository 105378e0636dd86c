using Microsoft.AspNetCore.Builder;
using Mono.Cecil;
using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>The program's JSON comes from generated contexts. The framework marks each method that would find its types by reflection instead.</summary>
public sealed class JsonTests
{
    [Fact]
    public void Program_UsesNoJsonByReflection()
    {
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(Path.GetDirectoryName(typeof(object).Assembly.Location));
        resolver.AddSearchDirectory(Path.GetDirectoryName(typeof(WebApplication).Assembly.Location));
        var uses = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var project in ProjectTests.Program)
        {
            var file = Path.Combine(AppContext.BaseDirectory, project == "Silo" ? "bayou.dll" : $"Bayou.{project}.dll");
            using var module = ModuleDefinition.ReadModule(file, new ReaderParameters { AssemblyResolver = resolver });
            uses.UnionWith(
                from method in module.GetTypes().SelectMany(static type => type.Methods)
                where method.HasBody
                from called in method.Body.Instructions.Select(static instruction => instruction.Operand).OfType<MethodReference>()
                where MayHandleJson(called) && called.Resolve() is var found && (IsMarked(found) || IsMarked(found.DeclaringType))
                select $"{method.DeclaringType.FullName}.{method.Name} calls {called.DeclaringType.Name}.{called.Name}");
        }

        Assert.True(uses.Count == 0, string.Join('\n', uses));
    }

    /// <summary>A page that is mapped with any delegate but a <c>RequestDelegate</c> has its result written as JSON.</summary>
    private static bool MayHandleJson(MethodReference method) => method.DeclaringType.Namespace switch
    {
        "Microsoft.AspNetCore.Builder" => method.DeclaringType.Name == nameof(EndpointRouteBuilderExtensions),
        "Microsoft.AspNetCore.Http" => method.Name.Contains("Json", StringComparison.Ordinal),
        var name => name == "System.Net.Http.Json" || name.StartsWith("System.Text.Json", StringComparison.Ordinal),
    };

    private static bool IsMarked(ICustomAttributeProvider member) =>
        member.CustomAttributes.Any(static mark => mark.AttributeType.Name is "RequiresUnreferencedCodeAttribute" or "RequiresDynamicCodeAttribute");
}
