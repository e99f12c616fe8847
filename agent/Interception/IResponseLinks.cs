using Cheops.Proto.Http;

namespace Cheops.Agent.Interception;

/// <summary>
/// Puts a request's path prefix into the links of its response, so that a client that follows them keeps its scope. It works where the
/// response leaves for the client, whichever collaboration has made it.
/// </summary>
internal interface IResponseLinks
{
    /// <summary>Whether the response may be a list with links in its body, which the agent must then be able to decode.</summary>
    bool ReadsBody { get; }

    /// <summary>Edits the headers that have links.</summary>
    /// <param name="status">The response's status code.</param>
    /// <param name="head">The head that is relayed; null when all headers are among the edits.</param>
    /// <param name="edits">What the head becomes.</param>
    void EditHead(int status, ResponseHead? head, HeadEdits edits);

    /// <summary>The body of a relayed response as the client gets it. A failure to read it comes from the body that is returned.</summary>
    ValueTask<BodySource> EditAsync(ResponseHead head, BodySource body, HeadEdits edits);

    /// <summary>The body of a response that is made here, as the client gets it.</summary>
    BodySource Edit(int status, FieldLines headers, BodySource body);
}
