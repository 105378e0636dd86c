namespace Bayou.Storage;

/// <summary>Another server is using the store. The store can be taken over once that server has ended.</summary>
public class StoreInUseException(string message, Exception? innerException = null) : IOException(message, innerException);
