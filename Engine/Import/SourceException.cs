namespace Bayou.Import;

/// <summary>The source cannot be imported at all; the message tells the operator why.</summary>
public sealed class SourceException(string message, Exception? cause = null) : Exception(message, cause);
