namespace Bayou.Client;

/// <summary>The server refused a request, and the message is its error text; or the session has ended because another client took the client id.</summary>
public sealed class ChannelException : Exception
{
    public ChannelException()
    {
    }

    public ChannelException(string message)
        : base(message)
    {
    }

    public ChannelException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
