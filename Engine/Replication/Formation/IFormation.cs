using Wire = Bayou.Replication.Peers.Wire;

namespace Bayou.Replication.Formation;

/// <summary>How a silo with an empty directory comes to belong to a cluster.</summary>
internal interface IFormation
{
    /// <summary>The silos to which formation messages are sent.</summary>
    IEnumerable<string> Peers { get; }

    /// <summary>Why the silo is waiting, for the operator; the text follows the word "Waiting".</summary>
    string Outlook { get; }

    /// <summary>The formation message for a peer, which is sent with every tick.</summary>
    Wire.Formation WordTo(string peer);

    /// <summary>The address of another silo has become known.</summary>
    void OnPeerFound(string peer);

    /// <summary>Handles a peer's formation message and returns the next step.</summary>
    FormationStep OnWord(string peer, Guid silo, Wire.Formation word);

    /// <summary>Decides on the next step as things stand. Called once with every tick.</summary>
    FormationStep Decide();
}
