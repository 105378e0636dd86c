using Wire = Bayou.Replication.Peers.Wire;

namespace Bayou.Replication.Formation;

/// <summary>How a silo with an empty directory comes to belong to a cluster.</summary>
internal interface IFormation
{
    /// <summary>The silos that it speaks to.</summary>
    IEnumerable<string> Peers { get; }

    /// <summary>The reason why it waits, for the operator; the text follows the word "Waiting".</summary>
    string Outlook { get; }

    /// <summary>Its word to a peer, which is sent with every tick.</summary>
    Wire.Formation WordTo(string peer);

    /// <summary>The address of another silo has become known.</summary>
    void OnPeerFound(string peer);

    /// <summary>A peer said how it stands.</summary>
    FormationStep OnWord(string peer, Guid silo, Wire.Formation word);

    /// <summary>Decides on the next step as things stand. Called once with every tick.</summary>
    FormationStep Decide();
}
