using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration;
using Bayou.Storage;

namespace Bayou.Hosting.Stores;

/// <summary>The location of a store: a directory, memory or a database.</summary>
internal abstract class StoreLocation : IDisposable
{
    /// <summary>Notes of the store for the operator, also before there is a log.</summary>
    public OperatorNotes Notes { get; } = new();

    /// <summary>The place that the options ask for.</summary>
    public static StoreLocation Of(ServerOptions options, FileBudget files, IDatabaseDriver? databases, bool mayDefer) =>
        options.Streaming.Store == StoreKind.Sql ? databases!.PlaceOf(options) : new DirectoryLocation(options, files) { MayDefer = mayDefer };

    /// <summary>Opens the store.</summary>
    /// <param name="fail">Called at most once, when the store has failed. It must stop the process.</param>
    /// <exception cref="StoreInUseException">Another server has the store open.</exception>
    /// <exception cref="IOException">The store cannot be used.</exception>
    public abstract Task<ISiloStore> OpenAsync(Action<Exception> fail);

    /// <summary>Whether no other server has the store open; a standby server polls this.</summary>
    public abstract Task<bool> IsFreeAsync(CancellationToken cancellation);

    /// <summary>The id of the store that another server has open; empty if it cannot be read.</summary>
    public abstract Guid FindId();

    /// <summary>Whether this start has made a store that <see cref="RemoveIfUnused"/> may remove.</summary>
    public virtual bool HasNewStore => false;

    /// <summary>Notes that this start has taken part in a takeover.</summary>
    /// <param name="missing">The folders of the store's directory that did not exist before.</param>
    public virtual void NoteTakeover(MissingFolders missing)
    {
    }

    /// <summary>Removes the store that a failed start has made, if it has nothing but what that start has taken over. The store must be closed.</summary>
    /// <param name="mayBeKnown">Whether a client or another server may have had an answer from the store.</param>
    /// <exception cref="IOException">The store is still open, or cannot be removed.</exception>
    public virtual void RemoveIfUnused(bool mayBeKnown)
    {
    }

    /// <summary>The error for a store of nats-streaming-server that was not imported: starting beside it would give empty channels.</summary>
    protected static IOException NotTakenOver(string source, string target) => new(
        $"There is a store of nats-streaming-server, and this server would begin beside it with nothing. Take it over first: bayou import {source}, with "
            + $"{target}");

    public virtual void Dispose()
    {
    }
}
