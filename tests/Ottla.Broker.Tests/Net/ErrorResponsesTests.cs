using System.Collections;
using System.Reflection;
using Ottla.Broker.Cluster;
using Ottla.Broker.Net;
using Ottla.Protocol.Messages;
using Ottla.Protocol.Primitives;
using Ottla.Protocol.Wire;
using Ottla.TestSupport.Nodes;

namespace Ottla.Broker.Tests.Net;

public sealed class ErrorResponsesTests
{
    private delegate IMessage Reader(ref MessageReader reader, short version);

    /// <summary>This fails for a newly added API that has no error response.</summary>
    [Fact]
    public async Task Every_version_of_every_API_has_an_error_response()
    {
        await using var node = await TestNode.Start();
        using var client = await node.Connect();
        var served = (
            await client.Call<ApiVersionsResponse>(
                new ApiVersionsRequest { ClientSoftwareName = "test", ClientSoftwareVersion = "1" },
                4
            )
        ).ApiKeys;
        Assert.True(served.Count > 30);
        foreach (var api in served)
        {
            var key = (ApiKey)api.ApiKey;
            for (var version = key == ApiKey.Produce ? (short)3 : api.MinVersion; version <= api.MaxVersion; version++)
                AssertHasErrorResponse(key, version);
        }
    }

    [Fact]
    public void A_produce_with_acks_0_gets_no_error_response()
    {
        Assert.Null(ErrorResponses.ForRequest(new ProduceRequest { Acks = 0 }, 9, ErrorCode.UnknownServerError));
        Assert.NotNull(ErrorResponses.ForRequest(new ProduceRequest { Acks = 1 }, 9, ErrorCode.UnknownServerError));
    }

    private static void AssertHasErrorResponse(ApiKey key, short version)
    {
        var request = (IMessage)Filled(
            typeof(ProduceRequest).Assembly.GetType($"Ottla.Protocol.Messages.{key}Request", throwOnError: true)!
        );
        var responseType = typeof(ProduceRequest).Assembly.GetType(
            $"Ottla.Protocol.Messages.{key}Response",
            throwOnError: true
        )!;
        var response = CustomErrorResponse(
            typeof(IControllerApi<,>),
            request,
            responseType,
            [request, version, ErrorCode.UnknownServerError, null]
        )
            ?? CustomErrorResponse(
                typeof(IHandler<,>),
                request,
                responseType,
                [request, version, ErrorCode.UnknownServerError]
            )
            ?? ErrorResponses.ForRequest(request, version, ErrorCode.UnknownServerError);
        if (response is null)
        {
            var whole = Assert.IsAssignableFrom<IErrorResponse>(Activator.CreateInstance(responseType));
            Assert.True(whole.ErrorVersions.Contains(version), $"{key} v{version} has no form for an error");
            whole.ErrorCode = ErrorCode.UnknownServerError;
            response = whole;
        }

        Assert.IsType(responseType, response);
        using var writer = new MessageWriter();
        response.Write(writer, version);
        var reader = new MessageReader(writer.WrittenMemory);
        var read = responseType.GetMethod("Read")!.CreateDelegate<Reader>()(ref reader, version);
        Assert.True(ContainsError(read), $"{key} v{version} does not say that it failed");
    }

    /// <summary>The error response that a controller API or a handler defines itself, if any.</summary>
    private static IMessage? CustomErrorResponse(
        Type contract,
        IMessage request,
        Type responseType,
        object?[] arguments
    )
    {
        var api = contract
            .Assembly.GetTypes()
            .FirstOrDefault(type =>
                type.GetInterfaces()
                    .Any(i =>
                        i.IsGenericType
                        && i.GetGenericTypeDefinition() == contract
                        && i.GetGenericArguments() is [var requestArgument, var responseArgument]
                        && requestArgument == request.GetType()
                        && responseArgument == responseType
                    )
            );
        return (IMessage?)
            api
                ?.GetMethod("Refuse", BindingFlags.Public | BindingFlags.Static | BindingFlags.FlattenHierarchy)
                ?.Invoke(null, arguments);
    }

    /// <summary>An object with one element in each list.</summary>
    private static object Filled(Type type)
    {
        var filled = Activator.CreateInstance(type)!;
        foreach (var property in type.GetProperties().Where(p => p.CanWrite && p.GetMethod is { IsStatic: false }))
        {
            if (property.PropertyType == typeof(string))
                property.SetValue(filled, "x");
            if (property.PropertyType == typeof(short) && property.Name == nameof(ProduceRequest.Acks))
                property.SetValue(filled, (short)1);
            if (!property.PropertyType.IsAssignableTo(typeof(IList)) || property.Name == "UnknownTags")
                continue;
            var list = (IList)Activator.CreateInstance(property.PropertyType)!;
            var element = property.PropertyType.GetGenericArguments()[0];
            list.Add(element == typeof(string) ? "x" : Filled(element));
            property.SetValue(filled, list);
        }

        return filled;
    }

    private static bool ContainsError(object? value) =>
        value switch
        {
            null or string => false,
            ErrorCode error => error == ErrorCode.UnknownServerError,
            IEnumerable list => list.Cast<object>().Any(ContainsError),
            _ when value.GetType().Namespace == "Ottla.Protocol.Messages" => value
                .GetType()
                .GetProperties()
                .Where(p => p.GetMethod is { IsStatic: false })
                .Any(p => ContainsError(p.GetValue(value))),
            _ => false,
        };
}
