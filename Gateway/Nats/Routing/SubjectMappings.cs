using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Transforms;
using Bayou.Records;

namespace Bayou.Gateway.Routing;

/// <summary>
/// The mappings that redirect an account's published messages to other subjects. A cached match holds the mapping in place of receivers.
/// </summary>
internal sealed class SubjectMappings
{
    private readonly Mapping[] _mappings;

    /// <param name="options">The mappings. If several match a subject, a literal one wins, otherwise the first.</param>
    /// <param name="cluster">The cluster that the server belongs to; null for none.</param>
    public SubjectMappings(IEnumerable<MappingOptions> options, string? cluster) =>
        _mappings = [.. options.Select(mapping => new Mapping(mapping, cluster)).OrderBy(static mapping => !mapping.IsLiteral)];

    public IEnumerable<InternalSubscription> Subscriptions => _mappings.Select(static mapping => mapping.Subscription);

    /// <summary>Finds the subscription of the mapping that matches a subject; null if the subject is not mapped.</summary>
    public InternalSubscription? Find(ReadOnlySpan<byte> subject)
    {
        foreach (var mapping in _mappings)
        {
            if (Wildcards.Matches(mapping.Source, subject))
            {
                return mapping.Subscription;
            }
        }

        return null;
    }

    /// <summary>The subjects to which messages on a subject go, each with its share in percent; null if the subject is not mapped.</summary>
    public List<(byte[] Subject, int Weight)>? FindDestinations(ReadOnlySpan<byte> subject) => (Find(subject)?.Forwarder as Mapping)?.Apply(subject);

    /// <summary>Whether a subject's destinations have random tokens, so that <see cref="FindDestinations"/> gives only a sample.</summary>
    public bool HasRandomTokens(ReadOnlySpan<byte> subject) => Find(subject)?.Forwarder is Mapping { HasRandomTokens: true };

    private sealed class Mapping : IForwarder
    {
        private const int All = 100;

        private readonly (SubjectTransform? Transform, int Weight)[] _destinations;

        public Mapping(MappingOptions options, string? cluster)
        {
            Source = Encoding.UTF8.GetBytes(options.Source);
            IsLiteral = SubjectRules.IsLiteral(Source);
            Subscription = new InternalSubscription(Source, this, InterestScope.OwnClients);
            var ours = options.Destinations.Where(destination => destination.Cluster == cluster && cluster is not null).ToList();
            var chosen = ours.Count > 0 ? ours : options.Destinations.Where(static destination => destination.Cluster is null).ToList();
            var rest = options.Destinations.Any(destination => destination.Subject == options.Source) ? 0 : All - chosen.Sum(static one => one.Weight);
            _destinations = [.. chosen.Select(one => (Read(options.Source, one.Subject), one.Weight)), (null, rest)];
        }

        public byte[] Source { get; }

        public bool IsLiteral { get; }

        public bool HasRandomTokens => Array.Exists(_destinations, static one => one.Transform is { IsRandom: true });

        public bool TakesProbes => true;

        /// <summary>Represents the mapping in match results; it is not in any subject tree.</summary>
        public InternalSubscription Subscription { get; }

        public PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher)
        {
            var choice = dispatcher.Choose(All);
            foreach (var (transform, weight) in _destinations)
            {
                if (choice >= weight)
                {
                    choice -= weight;
                    continue;
                }

                var subject = message.Subject;
                if (transform is not null && !transform.TryApply(message.Subject, out subject))
                {
                    return default;
                }

                return dispatcher.ForwardMapped(message, subject);
            }

            // The weights leave this share of the messages to be dropped on purpose.
            return default;
        }

        public List<(byte[] Subject, int Weight)> Apply(ReadOnlySpan<byte> source)
        {
            List<(byte[] Subject, int Weight)> destinations = [];
            foreach (var (transform, weight) in _destinations)
            {
                var subject = source;
                if (weight > 0 && (transform is null || transform.TryApply(source, out subject)))
                {
                    destinations.Add((subject.ToArray(), weight));
                }
            }

            return destinations;
        }

        /// <summary>Builds the transform for a destination; null if the subject is mapped to itself.</summary>
        private static SubjectTransform? Read(string source, string destination) =>
            source == destination ? null : SubjectTransform.Of(new SubjectMapping(source, destination));
    }
}

/// <summary>Maps subjects by taking off a prefix. Unlike <see cref="SubjectMappings"/>, it costs other subjects of the account nothing.</summary>
internal sealed class SubjectAlias(int prefixBytes) : IForwarder
{
    public bool TakesProbes => true;

    public PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher) =>
        dispatcher.ForwardMapped(message, message.Subject[prefixBytes..]);
}
