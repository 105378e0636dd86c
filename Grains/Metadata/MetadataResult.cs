using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Bayou.Replication.Peers;
using Google.Protobuf;

namespace Bayou.Grains.Metadata;

/// <summary>Result of a metadata command.</summary>
public sealed record MetadataResult
{
    /// <summary>Text for the client whose request was refused.</summary>
    public string? Error { get; private init; }

    /// <summary>The row had another version than expected; <see cref="Version"/> is the one it has.</summary>
    public bool IsConflict { get; private init; }

    public ulong Version { get; private init; }

    public GroupId Group { get; private init; }

    /// <summary>The number given to a newly admitted silo.</summary>
    internal SiloNumber Silo { get; private init; }

    /// <summary>Why a stream was not created or changed.</summary>
    public StreamOutcome StreamOutcome { get; private init; }

    /// <summary>The name of the conflicting stream.</summary>
    public string Stream { get; private init; } = string.Empty;

    public static MetadataResult Of(GroupId group) => new() { Group = group };

    public static MetadataResult Of(ulong version) => new() { Version = version };

    public static MetadataResult Refused(string error) => new() { Error = error };

    public static MetadataResult Refused(StreamOutcome outcome, string stream) => new() { StreamOutcome = outcome, Stream = stream };

    public static MetadataResult Conflict(ulong version) => new() { IsConflict = true, Version = version };

    internal static MetadataResult Of(SiloNumber silo) => new() { Silo = silo };

    internal static MetadataResult Decode(ReadOnlyMemory<byte> bytes)
    {
        var reply = MetadataReply.Parser.ParseFrom(bytes.Span);
        return new MetadataResult
        {
            Error = reply.Error.Length > 0 ? reply.Error : null,
            IsConflict = reply.IsConflict,
            Version = reply.Version,
            Group = new GroupId(reply.Group),
            Silo = new SiloNumber(reply.Silo),
            StreamOutcome = (StreamOutcome)reply.StreamOutcome,
            Stream = reply.Stream,
        };
    }

    internal byte[] Encode() => new MetadataReply
    {
        Error = Error ?? string.Empty,
        IsConflict = IsConflict,
        Version = Version,
        Group = Group.Value,
        Silo = Silo.Value,
        StreamOutcome = (uint)StreamOutcome,
        Stream = Stream,
    }.ToByteArray();
}
