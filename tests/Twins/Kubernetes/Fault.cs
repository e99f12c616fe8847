namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>Refuses the requests that match with a <c>Status</c>, before anything is executed.</summary>
public sealed record Fault(int Status, Func<KubeRequest, bool> Matches, string Message = Fault.Injected)
{
    private const string Injected = "the test has injected a fault";

    public static Fault OnAll(int status) => new(status, static _ => true);

    public static Fault OnReads(int status) => new(status, static request => request.IsRead);

    public static Fault OnWrites(int status) => new(status, static request => !request.IsRead);

    public static Fault OnCreates(int status, string message = Injected) =>
        new(status, static request => request.Method == "POST", message);

    public static Fault OnUpdates(int status) => new(status, static request => request.Method is "PUT" or "PATCH");

    public static Fault OnDeletes(int status) => new(status, static request => request.Method == "DELETE");
}
