using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;

namespace Bayou.Start;

/// <summary>Gives a profile its references to types and methods. Reflection cannot: it makes no type of the class that stands for all classes.</summary>
internal sealed class ProfileTokens(MetadataBuilder metadata)
{
    private const string AnyClass = "System.__Canon";

    private static readonly TypeNameParseOptions Limits = new() { MaxNodes = 1000 };

    private readonly Dictionary<string, AssemblyReferenceHandle> _assemblies = new(StringComparer.Ordinal);
    private readonly Dictionary<Type, TypeReferenceHandle> _definitions = [];
    private readonly Dictionary<string, EntityHandle> _types = new(StringComparer.Ordinal);

    public EntityHandle OfType(string name)
    {
        if (!_types.TryGetValue(name, out var handle))
        {
            var parsed = TypeName.Parse(name, Limits);
            _types[name] = handle = parsed.IsSimple ? Reference(Load(parsed)) : metadata.AddTypeSpecification(Blob(blob => Write(new(blob), parsed)));
        }

        return handle;
    }

    public EntityHandle OfMethod(MethodName name)
    {
        var definition = Load(TypeName.Parse(name.Owner, Limits)).Module.ResolveMethod(name.Token)!;
        var member = metadata.AddMemberReference(OfType(name.Owner), metadata.GetOrAddString(definition.Name), Blob(blob => Write(blob, definition)));
        var arguments = name.Arguments.Split('\t', StringSplitOptions.RemoveEmptyEntries);
        return arguments.Length == 0 ? member : metadata.AddMethodSpecification(member, Blob(blob =>
        {
            var list = new BlobEncoder(blob).MethodSpecificationSignature(arguments.Length);
            Array.ForEach(arguments, argument => Write(list.AddArgument(), TypeName.Parse(argument, Limits)));
        }));
    }

    private static Type Load(TypeName name) =>
        Type.GetType((name.IsConstructedGenericType ? name.GetGenericTypeDefinition() : name).AssemblyQualifiedName, throwOnError: true)!;

    private BlobHandle Blob(Action<BlobBuilder> write)
    {
        var blob = new BlobBuilder();
        write(blob);
        return metadata.GetOrAddBlob(blob);
    }

    private TypeReferenceHandle Reference(Type type)
    {
        if (!_definitions.TryGetValue(type, out var handle))
        {
            // The compiler knows the class that stands for all classes by an assembly of its own.
            EntityHandle scope = type.IsNested ? Reference(type.DeclaringType!)
                : Reference(type.FullName == AnyClass ? "System.Private.Canon" : type.Assembly.GetName().Name!);
            var space = metadata.GetOrAddString(type.IsNested ? "" : type.Namespace ?? "");
            _definitions[type] = handle = metadata.AddTypeReference(scope, space, metadata.GetOrAddString(TypeName.Unescape(type.Name)));
        }

        return handle;
    }

    private AssemblyReferenceHandle Reference(string assembly)
    {
        if (!_assemblies.TryGetValue(assembly, out var handle))
        {
            var name = metadata.GetOrAddString(assembly);
            _assemblies[assembly] = handle = metadata.AddAssemblyReference(name, new Version(0, 0, 0, 0), default, default, default, default);
        }

        return handle;
    }

    private void Write(SignatureTypeEncoder encoder, TypeName name)
    {
        if (name.IsSZArray)
        {
            Write(encoder.SZArray(), name.GetElementType());
        }
        else if (name.IsConstructedGenericType)
        {
            var definition = Load(name);
            var list = encoder.GenericInstantiation(Reference(definition), name.GetGenericArguments().Length, definition.IsValueType);
            foreach (var argument in name.GetGenericArguments())
            {
                Write(list.AddArgument(), argument);
            }
        }
        else
        {
            Write(encoder, Load(name));
        }
    }

    private void Write(BlobBuilder blob, MethodBase method)
    {
        var parameters = method.GetParameters();
        new BlobEncoder(blob).MethodSignature(default, method.IsGenericMethod ? method.GetGenericArguments().Length : 0, !method.IsStatic);
        blob.WriteCompressedInteger(parameters.Length);
        Write(blob, (method as MethodInfo)?.ReturnParameter);
        Array.ForEach(parameters, parameter => Write(blob, parameter));
    }

    private void Write(BlobBuilder blob, ParameterInfo? parameter)
    {
        foreach (var modifier in parameter?.GetRequiredCustomModifiers() ?? [])
        {
            new CustomModifiersEncoder(blob).AddModifier(Reference(modifier), isOptional: false);
        }

        var type = parameter?.ParameterType ?? typeof(void);
        Write(new ParameterTypeEncoder(blob).Type(type.IsByRef), type.IsByRef ? type.GetElementType()! : type);
    }

    /// <summary>Writes a type of a signature, in which arguments of the method and its owner are open.</summary>
    private void Write(SignatureTypeEncoder encoder, Type type)
    {
        switch (type)
        {
            case { IsGenericMethodParameter: true }:
                encoder.GenericMethodTypeParameter(type.GenericParameterPosition);
                break;
            case { IsGenericTypeParameter: true }:
                encoder.GenericTypeParameter(type.GenericParameterPosition);
                break;
            case { IsSZArray: true }:
                Write(encoder.SZArray(), type.GetElementType()!);
                break;
            case { IsPointer: true }:
                Write(encoder.Pointer(), type.GetElementType()!);
                break;
            case { IsGenericType: true }:
                var list = encoder.GenericInstantiation(Reference(type.GetGenericTypeDefinition()), type.GetGenericArguments().Length, type.IsValueType);
                Array.ForEach(type.GetGenericArguments(), argument => Write(list.AddArgument(), argument));
                break;
            case { IsArray: true } or { IsFunctionPointer: true }:
                throw new NotSupportedException($"A profile names no method with {type}.");
            default:
                encoder.Type(Reference(type), type.IsValueType);
                break;
        }
    }
}
