namespace Bayou.Storage;

/// <summary>
/// The operating system refused a read, a write or a sync. After a failed write or sync the content of the disk is unknown, and a retry may hide the loss, so
/// the process has to stop and read its files again.
/// </summary>
public class DiskFailureException : IOException
{
    public DiskFailureException(string message)
        : base(message)
    {
    }

    public DiskFailureException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}

/// <summary>A write found no space. Unlike any other failure it lost nothing: it may be tried again once there is space.</summary>
public sealed class DiskFullException(string message, Exception innerException) : DiskFailureException(message, innerException);
