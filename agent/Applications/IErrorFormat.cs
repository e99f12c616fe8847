using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Applications;

/// <summary>Writes Cheops' own errors in the form that an application's clients show.</summary>
/// <remarks>A form has all members of the problem, unless it is a single text.</remarks>
public interface IErrorFormat
{
    /// <summary>The <c>Content-Type</c> of an error.</summary>
    string MediaType { get; }

    /// <summary>Whether a request shows that its client reads this form. That counts for a service whose profile names no form.</summary>
    bool IsExpectedBy(RequestHead request) => false;

    /// <summary>The form for one request, where an application has clients of several kinds.</summary>
    IErrorFormat For(RequestHead request) => this;

    /// <summary>The status with which a request's client shows an error.</summary>
    int StatusFor(RequestHead request, Problem problem) => problem.Status;

    /// <summary>The value of a <c>Warning</c> that repeats an error, for a request whose client ignores the body; else null.</summary>
    string? WarningFor(RequestHead request, Problem problem) => null;

    /// <summary>The body of an error.</summary>
    ReadOnlyMemory<byte> Write(Problem problem);
}

/// <summary>Errors as <c>application/problem+json</c> (RFC 9457), the default and the form of Cheops' own API.</summary>
public sealed class ProblemErrors : IErrorFormat
{
    /// <summary>The only instance.</summary>
    public static ProblemErrors Instance { get; } = new();

    private ProblemErrors()
    {
    }

    /// <inheritdoc/>
    public string MediaType => Problem.MediaType;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Write(Problem problem) => problem.ToJson();
}
