using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Bayou.Start;

/// <summary>Writes methods and their counts as the compiler of ReadyToRun reads them: an assembly with code that names them.</summary>
internal sealed class ProfileWriter
{
    /// <summary>Assembly that gets the compiled methods. The compiler skips a group that names another.</summary>
    private const string Home = "bayou;";

    /// <summary>Says that the offset, the kind, the length and the last field of a probe all follow.</summary>
    private const int AllFields = 15;

    private readonly MetadataBuilder _metadata = new();
    private readonly InstructionEncoder _group = new(new BlobBuilder());
    private readonly ProfileTokens _tokens;

    public ProfileWriter() => _tokens = new(_metadata);

    /// <summary>The samples of classes that the profile names.</summary>
    public int ClassCount { get; private set; }

    /// <returns>False if the method cannot be named.</returns>
    public bool TryAdd(Func<MethodName> method, Counts? counts)
    {
        if (Try(() => _tokens.OfMethod(method())) is not { } token)
        {
            return false;
        }

        Name(_group, token);
        if (counts is not null)
        {
            _group.LoadString(_metadata.GetOrAddUserString("InstrumentationDataStart"));
            Write(counts);
            _group.LoadString(_metadata.GetOrAddUserString("InstrumentationDataEnd"));
        }

        _group.OpCode(ILOpCode.Pop);
        return true;
    }

    public void Save(string path)
    {
        var (code, name) = (new BlobBuilder(), _metadata.GetOrAddString("Start"));
        var bodies = new MethodBodyStreamEncoder(code);
        _metadata.AddModule(0, name, _metadata.GetOrAddGuid(Guid.Empty), default, default);
        _metadata.AddAssembly(name, new Version(0, 0, 0, 0), default, default, default, AssemblyHashAlgorithm.None);
        var group = Define(bodies, "Group", _group);
        var index = new InstructionEncoder(new BlobBuilder());
        index.LoadString(_metadata.GetOrAddUserString(Home));
        Name(index, group);
        index.OpCode(ILOpCode.Pop);
        Define(bodies, "AssemblyDictionary", index);
        _metadata.AddTypeDefinition(default, default, _metadata.GetOrAddString("<Module>"), default, MetadataTokens.FieldDefinitionHandle(1), group);

        var image = new BlobBuilder();
        new ManagedPEBuilder(PEHeaderBuilder.CreateLibraryHeader(), new MetadataRootBuilder(_metadata), code).Serialize(image);
        File.WriteAllBytes(path, image.ToArray());
    }

    private static void Name(InstructionEncoder code, EntityHandle token)
    {
        code.OpCode(ILOpCode.Ldtoken);
        code.Token(token);
    }

    /// <returns>Null for what the servers made while they ran, and for the few signatures that a profile does without.</returns>
    private static EntityHandle? Try(Func<EntityHandle> find)
    {
        try
        {
            return find();
        }
        catch (Exception exception) when (exception is NotSupportedException or TypeLoadException or FileNotFoundException)
        {
            return null;
        }
    }

    private MethodDefinitionHandle Define(MethodBodyStreamEncoder bodies, string name, InstructionEncoder code)
    {
        var signature = new BlobBuilder();
        new BlobEncoder(signature).MethodSignature().Parameters(0, static result => result.Void(), static _ => { });
        return _metadata.AddMethodDefinition(
            MethodAttributes.Public | MethodAttributes.Static, default, _metadata.GetOrAddString(name), _metadata.GetOrAddBlob(signature),
            bodies.AddMethodBody(code), MetadataTokens.ParameterHandle(1));
    }

    private void Write(Counts counts)
    {
        foreach (var (probe, (count, classes)) in counts.Probes)
        {
            var isSample = probe.Kind == Probe.Classes;

            // The compiler expects the count of a call and its classes as a pair.
            if ((isSample || probe.Kind == Probe.CallCount) && counts.Probes.GetValueOrDefault(probe with { Kind = Probe.Classes }).Classes is not [_, ..])
            {
                continue;
            }

            Array.ForEach([AllFields, probe.Offset, probe.Kind, isSample ? classes.Count : 1, probe.Other], _group.LoadConstantI4);
            if (!isSample)
            {
                _group.LoadConstantI8(Math.Min(count, int.MaxValue));
            }

            foreach (var name in classes)
            {
                if (Try(() => _tokens.OfType(name)) is { } token)
                {
                    Name(_group, token);
                    ClassCount++;
                }
                else
                {
                    _group.LoadConstantI4(0);
                }
            }
        }
    }
}
