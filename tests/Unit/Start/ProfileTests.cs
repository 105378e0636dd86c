using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using Bayou.Start;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Start;

/// <summary>The compiler takes a faulty profile without a word, and the program is only slower.</summary>
public sealed class ProfileTests : IDisposable
{
    private const string Name = "Bayou.Unit.Start.ProfileTests.Dispose", Signature = "instance void  ()";

    private readonly TemporaryDirectory _folder = new();

    public ProfileTests() =>
        File.WriteAllText(_folder.File("1.methods"), MethodName.Of($"{Name} {Signature}", typeof(ProfileTests).GetMethod(nameof(Dispose))!).ToString());

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void CountsAndClasses_OfAllServersAreSummed()
    {
        Record(1, Method(Name), Edge(600), Call(20, 7, typeof(Version)));
        Record(2, Method(Name), Edge(500), Call(20, 1, typeof(Uri)));

        Assert.Equal("Dispose 15 3 385 1 9 1100 15 20 177 1 0 8 15 20 195 2 0 Version Uri", WriteAndRead());
    }

    [Fact]
    public void ClassThatOnlyALaterServerSaw_FollowsTheCountOfItsCall()
    {
        Record(1, Method(Name), Call(20, 0), Edge(1000));
        Record(2, Method(Name), Call(20, 4, typeof(Uri)), Edge(0));

        var probes = Counts.Read([_folder.File("1.counts"), _folder.File("2.counts")]).Single().Value.Probes;

        Assert.Equal([Probe.CallCount, Probe.Classes, Probe.EdgeCount], probes.Keys.Select(static probe => probe.Kind));
    }

    [Fact]
    public void CallWithoutAClass_IsLeftOutWithItsCount()
    {
        Record(1, Method(Name), Call(20, 0), Edge(1000));

        Assert.Equal("Dispose 15 3 385 1 9 1000", WriteAndRead());
    }

    [Fact]
    public void CountBeyondTheCompilersRange_IsCut()
    {
        Record(1, Method(Name), Edge(3_000_000_000));

        Assert.Equal($"Dispose 15 3 385 1 9 {int.MaxValue}", WriteAndRead());
    }

    [Fact]
    public void QuietMethod_IsLeftOut()
    {
        Record(1, Method("System.Version.Clone"), Edge(999), Method(Name), Edge(1000));

        Assert.Equal((1, 0), ServerRecords.WriteProfile(_folder.Path, _folder.File("profile"), withCounts: true));
    }

    [Fact]
    public void MethodThatTheRuntimeCompiledBeforeAnythingListened_IsFoundByItsLength()
    {
        var constructor = typeof(Version).GetConstructor([typeof(int), typeof(int)])!;

        var found = MethodName.Find("System.Version..ctor instance void  (int32,int32)", constructor.GetMethodBody()!.GetILAsByteArray()!.Length);

        Assert.Equal(constructor.MetadataToken, found.Token);
    }

    [Theory]
    [InlineData("")]
    [InlineData("a new format")]
    [InlineData("MethodName: No.Such.Method\nSignature: void  ()\nSchema InstrumentationKind 385 ILOffset 3 Count 1 Other 9\n1000")]
    public void RecordsThatGiveNoMethods_MakeNoProfile(string counts)
    {
        Record(1, counts);

        Assert.Throws<InvalidOperationException>(WriteAndRead);
        Assert.False(File.Exists(_folder.File("profile")));
    }

    [Theory]
    [InlineData("TypeHandle:", "Class:")]
    [InlineData("System.Uri,", "No.Such.Class,")]
    public void CallsThatGiveNoClasses_MakeNoProfile(string text, string changed)
    {
        Record(1, Method(Name), Call(20, 1000, typeof(Uri)).Replace(text, changed, StringComparison.Ordinal));

        Assert.Throws<InvalidOperationException>(WriteAndRead);
        Assert.False(File.Exists(_folder.File("profile")));
    }

    private static string Method(string name) => $"@@@ codehash 0x1 methodhash 0x2 ilSize 0x0000000C records 0x3\nMethodName: {name}\nSignature: {Signature}";

    private static string Edge(long count) => $"Schema InstrumentationKind 385 ILOffset 3 Count 1 Other 9\n{count}";

    private static string Call(int offset, int count, Type? seen = null) => $"""
        Schema InstrumentationKind 177 ILOffset {offset} Count 1 Other 0
        {count}
        Schema InstrumentationKind 195 ILOffset {offset} Count 32 Other 0
        TypeHandle: {seen?.AssemblyQualifiedName ?? "NULL"}
        TypeHandle: NULL
        """;

    private void Record(int server, params string[] lines) => File.WriteAllLines(_folder.File($"{server}.counts"), lines);

    /// <returns>The names and numbers in the code of the profile's first method.</returns>
    private string WriteAndRead()
    {
        ServerRecords.WriteProfile(_folder.Path, _folder.File("profile"), withCounts: true);
        using var image = new PEReader(File.OpenRead(_folder.File("profile")));
        var metadata = image.GetMetadataReader();
        var code = image.GetMethodBody(metadata.GetMethodDefinition(metadata.MethodDefinitions.First()).RelativeVirtualAddress).GetILReader();
        List<object?> words = [];
        while (code.RemainingBytes > 0)
        {
            words.Add((ILOpCode)code.ReadByte() switch
            {
                ILOpCode.Ldtoken => NameOf(MetadataTokens.EntityHandle(code.ReadInt32())),
                ILOpCode.Ldc_i4 => code.ReadInt32(),
                ILOpCode.Ldc_i4_s => code.ReadSByte(),
                ILOpCode.Ldc_i8 => code.ReadInt64(),
                >= ILOpCode.Ldc_i4_0 and <= ILOpCode.Ldc_i4_8 and var small => small - ILOpCode.Ldc_i4_0,
                ILOpCode.Ldstr => Skip(code.ReadInt32()),
                _ => null,
            });
        }

        return string.Join(' ', words.OfType<object>());

        static object? Skip(int _) => null;

        string NameOf(EntityHandle handle) => metadata.GetString(handle.Kind == HandleKind.TypeReference
            ? metadata.GetTypeReference((TypeReferenceHandle)handle).Name
            : metadata.GetMemberReference((MemberReferenceHandle)handle).Name);
    }
}
