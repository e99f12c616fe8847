using System.Text.Json.Serialization;
using Cheops.Proto;

namespace Cheops.Agent.Api.Contracts;

/// <summary>The generated metadata of every <see cref="ApiBody"/>. Only <see cref="ApiJson"/> uses it.</summary>
/// <remarks>The generator's fast path would add a method for each record, and serves only the default escaping.</remarks>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    MaxDepth = Bounds.ScopeLengthMax)]
[JsonSerializable(typeof(AtRiskResponse))]
[JsonSerializable(typeof(CheckResponse))]
[JsonSerializable(typeof(CommandAcceptedResponse))]
[JsonSerializable(typeof(CommandsResponse))]
[JsonSerializable(typeof(ConfirmResponse))]
[JsonSerializable(typeof(ConflictInfo))]
[JsonSerializable(typeof(ConflictsEndedResponse))]
[JsonSerializable(typeof(ConflictsResponse))]
[JsonSerializable(typeof(RestorePreviewResponse))]
[JsonSerializable(typeof(DivideResponse))]
[JsonSerializable(typeof(ErrorResponse))]
[JsonSerializable(typeof(ExplainResponse))]
[JsonSerializable(typeof(ExplanationOutput))]
[JsonSerializable(typeof(ExplanationsOutput))]
[JsonSerializable(typeof(GroupsResponse))]
[JsonSerializable(typeof(IncidentsEndedResponse))]
[JsonSerializable(typeof(IncidentsResponse))]
[JsonSerializable(typeof(InvitationsResponse))]
[JsonSerializable(typeof(InviteResponse))]
[JsonSerializable(typeof(JoinResponse))]
[JsonSerializable(typeof(LeadResponse))]
[JsonSerializable(typeof(LeaveResponse))]
[JsonSerializable(typeof(ModeResponse))]
[JsonSerializable(typeof(MoveSkipResponse))]
[JsonSerializable(typeof(OperationInfo))]
[JsonSerializable(typeof(OperationsResponse))]
[JsonSerializable(typeof(PingResponse))]
[JsonSerializable(typeof(ProgressResponse))]
[JsonSerializable(typeof(ReadyResponse))]
[JsonSerializable(typeof(RenewResponse))]
[JsonSerializable(typeof(RepairResponse))]
[JsonSerializable(typeof(SiteRepairResponse))]
[JsonSerializable(typeof(ReplicantResponse))]
[JsonSerializable(typeof(ReplicantsResponse))]
[JsonSerializable(typeof(ResetResponse))]
[JsonSerializable(typeof(RetryAllResponse))]
[JsonSerializable(typeof(ScopeMistakeResponse))]
[JsonSerializable(typeof(SettingsCheckOutput))]
[JsonSerializable(typeof(SiteChangeResponse))]
[JsonSerializable(typeof(SiteRemovalResponse))]
[JsonSerializable(typeof(SitesResponse))]
[JsonSerializable(typeof(StatusResponse))]
[JsonSerializable(typeof(TheftResponse))]
[JsonSerializable(typeof(TryResponse))]
[JsonSerializable(typeof(FleetsResponse))]
[JsonSerializable(typeof(FleetInfo))]
[JsonSerializable(typeof(FleetChangeRequest))]
[JsonSerializable(typeof(FleetChangedResponse))]
[JsonSerializable(typeof(OverridesResponse))]
[JsonSerializable(typeof(FleetTakenResponse))]
[JsonSerializable(typeof(LabelsResponse))]
[JsonSerializable(typeof(OnlyValuesResponse))]
[JsonSerializable(typeof(UnknownSiteResponse))]
[JsonSerializable(typeof(VersionOutput))]
[JsonSerializable(typeof(WithdrawResponse))]
internal sealed partial class ApiJsonContext : JsonSerializerContext;
