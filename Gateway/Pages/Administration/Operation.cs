namespace Bayou.Gateway.Pages.Administration;

/// <summary>Decides the HTTP method of an operation, the form of its request, and who may call it at the monitoring port.</summary>
public enum OperationKind
{
    /// <summary>GET with a query. Open to everybody who reaches the monitoring port.</summary>
    Page,

    /// <summary>GET with a query, for stored messages, keys or objects. For administrators and the dashboard's viewer.</summary>
    Contents,

    /// <summary>POST with a JSON body. For administrators.</summary>
    Action,

    /// <summary>POST with a query, which is answered with bytes. For administrators.</summary>
    File,
}

/// <summary>A row of <see cref="Operations"/>.</summary>
public abstract class Operation
{
    private protected Operation(OperationKind kind, string name, Type requestType, UserRight? users, OperationHandler handler, OperationText text) =>
        (Kind, Name, RequestType, Users, Handler, Text) = (kind, name, requestType, users, handler, text);

    public OperationKind Kind { get; }

    /// <summary>The name as the log has it, such as <c>streams/purge</c>.</summary>
    public string Name { get; }

    /// <summary>The path at the monitoring port.</summary>
    public string Path => $"/bayou/{Name}";

    /// <summary>The end of the subject at the client port, behind <see cref="ClientRequests.Prefix"/>.</summary>
    public string Subject => Name.Replace('/', '.');

    public bool IsPosted => Kind is OperationKind.Action or OperationKind.File;

    internal Type RequestType { get; }

    /// <summary>The right that a user needs at the client port; null if the operation is for administrators only.</summary>
    internal UserRight? Users { get; }

    internal OperationHandler Handler { get; }

    internal OperationText Text { get; }
}

/// <summary>An operation with the type of its request, so that a caller cannot send it the request of another.</summary>
public sealed class Operation<TRequest> : Operation
    where TRequest : class
{
    internal Operation(OperationKind kind, string name, IRight<TRequest> right, OperationHandler handler, OperationText text)
        : base(kind, name, typeof(TRequest), right.Users, handler, text)
    {
    }

    /// <summary>The request as both ports take it: the JSON of an action, or else a query with its question mark.</summary>
    public string Write(TRequest request) => RequestText.Write(request);
}

/// <summary>The code that runs an operation.</summary>
/// <param name="Owner">The class that has the method. A server makes one instance of it from its services.</param>
/// <param name="AnswerType">The type that the method gives.</param>
/// <param name="RunAsync">Calls the method of that instance with a request.</param>
internal sealed record OperationHandler(Type Owner, Type AnswerType, Func<object, object, Task<object>> RunAsync)
{
    public static OperationHandler Of<TOwner, TRequest, TAnswer>(Func<TOwner, TRequest, Task<TAnswer>> run)
        where TAnswer : class => new(typeof(TOwner), typeof(TAnswer), async (owner, request) => await run((TOwner)owner, (TRequest)request));
}

/// <summary>The parts of an operation's description in <c>openapi.json</c> that its types do not show.</summary>
/// <param name="Summary">One line.</param>
/// <param name="Remark">More sentences, if any are needed.</param>
/// <param name="MayRefuse">Whether a page asks JetStream, and passes on its refusals.</param>
internal sealed record OperationText(string Summary, string Remark = "", bool MayRefuse = false)
{
    public static implicit operator OperationText(string summary) => new(summary);
}
