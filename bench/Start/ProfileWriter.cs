using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Security;

namespace Bayou.Start;

/// <summary>Writes methods as the compiler of ReadyToRun reads them: an assembly with code that names them.</summary>
internal static class ProfileWriter
{
    /// <summary>Assembly that gets the compiled methods. The compiler skips a group that names another.</summary>
    private const string Home = "bayou;";

    /// <summary>Stands for any class in code that all of them share. A profile names such code by one of them.</summary>
    private static readonly Type AnyClass = typeof(object).Assembly.GetType("System.__Canon", throwOnError: true)!;

    /// <summary>Bytes of the code that names one method: <c>ldtoken</c>, its token, <c>pop</c>.</summary>
    private const int EntryBytes = 6;

    /// <summary>Adds methods to a profile, or begins one.</summary>
    /// <returns>How many there are.</returns>
    public static string Write(string path, IEnumerable<MethodBase> methods)
    {
        var assembly = new PersistedAssemblyBuilder(new AssemblyName("Start"), typeof(object).Assembly);
        var module = assembly.DefineDynamicModule("Start");
        var group = Define(module, "Group");
        var code = group.GetILGenerator();
        var written = new HashSet<MethodBase>();
        var leftOut = 0;
        foreach (var method in methods.ToList().Concat(File.Exists(path) ? Read(path) : []))
        {
            try
            {
                var made = MakeExact(method);
                if (!written.Add(made))
                {
                    continue;
                }

                code.Emit(
                    OpCodes.Ldtoken,
                    made is ConstructorInfo constructor ? module.GetMethodMetadataToken(constructor) : module.GetMethodMetadataToken((MethodInfo)made));
                code.Emit(OpCodes.Pop);
            }
            catch (Exception exception) when (exception is ArgumentException or TypeLoadException or VerificationException)
            {
                // It is not for any class.
                leftOut++;
            }
        }

        code.Emit(OpCodes.Ret);
        code = Define(module, "AssemblyDictionary").GetILGenerator();
        code.Emit(OpCodes.Ldstr, Home);
        code.Emit(OpCodes.Ldtoken, group);
        code.Emit(OpCodes.Pop);
        code.Emit(OpCodes.Ret);
        module.CreateGlobalFunctions();
        using var image = new MemoryStream();
        assembly.Save(image);
        File.WriteAllBytes(path, MendTypeInitializers(image.ToArray()));
        return $"{path}: {written.Count} methods, {leftOut} left out";
    }

    /// <summary>The builder gives a static constructor the signature of one for an instance, under which it is not found. This gives it the group's.</summary>
    private static byte[] MendTypeInitializers(byte[] image)
    {
        using var file = new PEReader(new MemoryStream(image));
        var metadata = file.GetMetadataReader();
        var signature = BitConverter.GetBytes(MetadataTokens.GetHeapOffset(metadata.GetMethodDefinition(metadata.MethodDefinitions.First()).Signature));
        var (rowBytes, indexBytes) = (metadata.GetTableRowSize(TableIndex.MemberRef), metadata.GetHeapSize(HeapIndex.Blob) > ushort.MaxValue ? 4 : 2);
        var table = file.PEHeaders.MetadataStartOffset + metadata.GetTableMetadataOffset(TableIndex.MemberRef);
        foreach (var member in metadata.MemberReferences.Where(member => metadata.GetString(metadata.GetMemberReference(member).Name) == ".cctor"))
        {
            // The signature is the last column, and rows count from 1.
            signature.AsSpan(0, indexBytes).CopyTo(image.AsSpan(table + (MetadataTokens.GetRowNumber(member) * rowBytes) - indexBytes));
        }

        return image;
    }

    private static IEnumerable<MethodBase> Read(string path)
    {
        var module = Assembly.Load(File.ReadAllBytes(path)).ManifestModule;
        var code = module.GetMethod("Group")!.GetMethodBody()!.GetILAsByteArray()!;
        return code[..^1].Chunk(EntryBytes).Select(entry => module.ResolveMethod(BitConverter.ToInt32(entry, 1))!);
    }

    private static MethodBuilder Define(ModuleBuilder module, string name) =>
        module.DefineGlobalMethod(name, MethodAttributes.Public | MethodAttributes.Static, typeof(void), []);

    private static MethodBase MakeExact(MethodBase method)
    {
        var definition = method.Module.ResolveMethod(method.MetadataToken)!;
        var made = method.DeclaringType is { } type ? MethodBase.GetMethodFromHandle(definition.MethodHandle, MakeExact(type).TypeHandle)! : definition;
        return method.IsGenericMethod ? ((MethodInfo)made).MakeGenericMethod([.. method.GetGenericArguments().Select(MakeExact)]) : made;
    }

    private static Type MakeExact(Type type)
    {
        if (type == AnyClass)
        {
            return typeof(object);
        }

        if (type.IsSZArray)
        {
            return MakeExact(type.GetElementType()!).MakeArrayType();
        }

        return type.IsGenericType ? type.GetGenericTypeDefinition().MakeGenericType([.. type.GetGenericArguments().Select(MakeExact)]) : type;
    }
}
