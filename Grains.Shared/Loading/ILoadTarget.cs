using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Shared.Loading;

/// <summary>The streams among which a <see cref="StreamLoader"/> makes its own: those of an account, or of the whole cluster.</summary>
public interface ILoadTarget
{
    /// <summary>The cluster's name for one of these streams.</summary>
    string KeyOf(string name);

    /// <summary>Says whether the name and subjects of a new stream are free and its account may have one more, and creates nothing.</summary>
    Task<StreamChange> CheckNewAsync(StreamSettings stream);

    /// <inheritdoc cref="IStreamsGrain.CreateAsync"/>
    Task<StreamChange> CreateAsync(StreamSettings stream);

    /// <inheritdoc cref="IStreamsGrain.FindAsync"/>
    ValueTask<StreamSettings?> FindAsync(string name);

    /// <summary>Changes a stream, unless its name has passed to another group.</summary>
    Task<StreamChange> UpdateAsync(StreamSettings stream, ulong group);

    /// <summary>Deletes a stream, unless its name has passed to another group.</summary>
    Task<StreamChange> DeleteAsync(StreamSettings stream, ulong group);
}
