using System.Reflection;
using Bayou.Grains.Sessions;
using Bayou.Records.Jobs;
using Xunit;

namespace Bayou.Unit;

/// <summary>Names that released servers store or send to each other. Renaming or moving one of these types would compile, and break an upgrade.</summary>
public sealed class ReleasedNameTests
{
    private static readonly Type[] GrainClasses = [.. typeof(ClientGrain).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(Grain)))];

    private static IEnumerable<(PersistentStateAttribute Place, Type Type)> States =>
        from parameter in GrainClasses.SelectMany(static grain => grain.GetConstructors()).SelectMany(static constructor => constructor.GetParameters())
        from place in parameter.GetCustomAttributes<PersistentStateAttribute>()
        select (place, parameter.ParameterType.GenericTypeArguments[0]);

    [Fact]
    public void GrainTypes_DoNotDependOnTheNamesOfClasses() => Assert.Equal(
        [
            "backup", "channel", "claims", "client", "connid", "directory", "encryption", "gatewayregistry", "monitoring", "moves", "page", "silo",
            "streams", "subscription",
        ],
        GrainClasses.Select(static grain => grain.GetCustomAttribute<GrainTypeAttribute>()?.GetGrainType(null!, grain).ToString()).Order());

    /// <summary>Alerts and scripts select by these names.</summary>
    [Fact]
    public void KindsOfJobs_KeepTheirNames() => Assert.Equal(
        ["channel_migration", "growth", "mirror", "move", "outbox", "source", "stream_migration"],
        Enum.GetValues<JobKind>().Select(StandingJobs.NameOf).Order(StringComparer.Ordinal));

    [Fact]
    public void States_KeepTheirPlaces() => Assert.Equal(
        ["metadata/encryption", "sessions/connid", "sessions/session"],
        States.Select(static state => $"{state.Place.StorageName}/{state.Place.StateName}").Order());

    /// <summary>States are JSON with the full names of their types, which aliases do not cover. Members may be added.</summary>
    [Fact]
    public void StoredTypes_KeepNameAssemblyAndMembers()
    {
        HashSet<Type> stored = [];
        States.ToList().ForEach(state => Collect(state.Type, stored));
        var actual = string.Join('\n', stored.Select(Describe).Order(StringComparer.Ordinal));
        const string Released = """
            Bayou.Grains.Encryption.EncryptionState, Bayou.Grains
              Awaited Fingerprint Former
            Bayou.Grains.Interfaces.Identity.ClientId, Bayou.Grains.Interfaces
              Value
            Bayou.Grains.Interfaces.Identity.ConnId, Bayou.Grains.Interfaces
              Hex IsNone
            Bayou.Grains.Interfaces.Identity.SessionEpoch, Bayou.Grains.Interfaces
              Value
            Bayou.Grains.Interfaces.Messages.SubscribeRequest, Bayou.Grains.Interfaces
              AckSecret AckWait Client DurableName Inbox MaxInFlight QueueGroup Session StartPosition StartSequence StartTimeDelta
            Bayou.Grains.Sessions.ConnIdState, Bayou.Grains
              Client
            Bayou.Grains.Sessions.SessionState, Bayou.Grains
              AckInboxes Channels Cluster ConnId ConnIdHex Epoch HeartbeatInbox IsOpen Leftovers PingInterval PingMaxOut Protocol User Wildcards
            Bayou.Grains.Sessions.WildcardSubscription, Bayou.Grains
              BegunAt JoinedTo Leaving Met MetTo Pattern Request
            Closes=0 Unsubscribes=1
            NewOnly=0 LastReceived=1 TimeDeltaStart=2 SequenceStart=3 First=4
            """;
        Assert.Equal(Released, actual);
    }

    private static string Describe(Type type) => type.IsEnum
        ? string.Join(' ', Enum.GetValues(type).Cast<Enum>().Select(static value => $"{value}={value:D}"))
        : $"{type.FullName}, {type.Assembly.GetName().Name}\n  {string.Join(' ', PropertiesOf(type).Select(static property => property.Name).Order())}";

    private static PropertyInfo[] PropertiesOf(Type type) => type.GetProperties(BindingFlags.Public | BindingFlags.Instance);

    private static void Collect(Type type, HashSet<Type> stored)
    {
        var parts = type.IsArray ? [type.GetElementType()!]
            : type.Namespace!.StartsWith("Bayou.", StringComparison.Ordinal) && stored.Add(type)
                ? Array.ConvertAll(PropertiesOf(type), static property => property.PropertyType)
            : type.GenericTypeArguments;
        Array.ForEach(parts, part => Collect(part, stored));
    }
}
