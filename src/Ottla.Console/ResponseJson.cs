using System.Text.Json.Serialization;
using Ottla.Console.Access;
using Ottla.Console.Clusters;
using Ottla.Console.Groups;
using Ottla.Console.History;
using Ottla.Console.Http;
using Ottla.Console.Live;
using Ottla.Console.Mirrors;
using Ottla.Console.Records;
using Ottla.Console.Subjects;
using Ottla.Console.Topics;
using Ottla.Console.Transactions;
using Ottla.Protocol.Extensions;

namespace Ottla.Console;

/// <summary>
/// The source-generated JSON serializers of the API's requests and responses, because the console uses no reflection.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true
)]
[JsonSerializable(typeof(NameRequest))]
[JsonSerializable(typeof(OverviewResponse))]
[JsonSerializable(typeof(QuorumResponse))]
[JsonSerializable(typeof(BalanceResponse))]
[JsonSerializable(typeof(HistoryPoint[]))]
[JsonSerializable(typeof(TrendResponse))]
[JsonSerializable(typeof(ChangesResponse))]
[JsonSerializable(typeof(BrokerResponse))]
[JsonSerializable(typeof(BrokerRequest))]
[JsonSerializable(typeof(VoterRequest))]
[JsonSerializable(typeof(Listing<QuotaRow>), TypeInfoPropertyName = "Quotas")]
[JsonSerializable(typeof(QuotaRequest))]
[JsonSerializable(typeof(Listing<UserRow>), TypeInfoPropertyName = "Users")]
[JsonSerializable(typeof(PasswordRequest))]
[JsonSerializable(typeof(Listing<AclRow>), TypeInfoPropertyName = "Acls")]
[JsonSerializable(typeof(AclRow))]
[JsonSerializable(typeof(RightsResponse))]
[JsonSerializable(typeof(Listing<SubscriptionRow>), TypeInfoPropertyName = "Subscriptions")]
[JsonSerializable(typeof(SubscriptionRow))]
[JsonSerializable(typeof(LabNodeRow[]))]
[JsonSerializable(typeof(LabRequest))]
[JsonSerializable(typeof(TopicRow[]))]
[JsonSerializable(typeof(TopicDetails[]))]
[JsonSerializable(typeof(TopicResponse))]
[JsonSerializable(typeof(NewTopicRequest))]
[JsonSerializable(typeof(GrowTopicRequest))]
[JsonSerializable(typeof(PlanRequest))]
[JsonSerializable(typeof(PlanRow[]))]
[JsonSerializable(typeof(MoveRequest))]
[JsonSerializable(typeof(ConfigRow[]))]
[JsonSerializable(typeof(ConfigRequest))]
[JsonSerializable(typeof(ConfigValueResponse))]
[JsonSerializable(typeof(DeletionRequest))]
[JsonSerializable(typeof(DeletionPlan))]
[JsonSerializable(typeof(AbortRequest))]
[JsonSerializable(typeof(GroupsResponse))]
[JsonSerializable(typeof(GroupResponse))]
[JsonSerializable(typeof(QueueResponse))]
[JsonSerializable(typeof(ResetRequest))]
[JsonSerializable(typeof(ForgetRequest))]
[JsonSerializable(typeof(ResetRow[]))]
[JsonSerializable(typeof(MirrorsResponse))]
[JsonSerializable(typeof(TransactionsResponse))]
[JsonSerializable(typeof(HangingResponse))]
[JsonSerializable(typeof(AbortHangingRequest))]
[JsonSerializable(typeof(ClientReport))]
[JsonSerializable(typeof(ClientErrors))]
[JsonSerializable(typeof(PlaceResponse))]
[JsonSerializable(typeof(ProduceRequest))]
[JsonSerializable(typeof(ResendRequest))]
[JsonSerializable(typeof(RedriveRequest))]
[JsonSerializable(typeof(SubjectsResponse))]
[JsonSerializable(typeof(SubjectResponse))]
[JsonSerializable(typeof(SchemaResponse))]
[JsonSerializable(typeof(SchemaRequest))]
[JsonSerializable(typeof(CheckResponse))]
[JsonSerializable(typeof(CompatibilityRequest))]
[JsonSerializable(typeof(SubjectRequest))]
internal sealed partial class ResponseJson : JsonSerializerContext;
