namespace Bayou.Workloads.Stages;

/// <summary>An authority that a stage has made, with the certificates that it has signed. The files are PEM.</summary>
public interface ICertificates
{
    string AuthorityFile { get; }

    /// <summary>For all machines of the stage, and good for both ends of a connection.</summary>
    (string CertificateFile, string KeyFile) Server { get; }

    (string CertificateFile, string KeyFile) Client { get; }

    /// <summary>Makes the handshake of a client that trusts only this authority, and shows its own certificate if it is asked.</summary>
    /// <exception cref="IOException">The handshake has failed.</exception>
    Task<ClientStream> HandshakeAsync(ClientStream plain, IMachine machine, CancellationToken cancellation);
}
