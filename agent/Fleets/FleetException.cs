namespace Cheops.Agent.Fleets;

/// <summary>A command or a write about a fleet is not carried out.</summary>
/// <param name="status">The status of the response.</param>
/// <param name="detail">Why, and what to do.</param>
internal sealed class FleetException(int status, string detail) : IOException(detail)
{
    public int Status => status;
}
