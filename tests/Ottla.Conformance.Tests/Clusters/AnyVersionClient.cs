using System.Reflection;
using System.Text;
using Ottla.TestSupport.Nodes;

namespace Ottla.Conformance.Tests.Clusters;

/// <summary>Sends a request in any version, without the fields that the version lacks.</summary>
/// <remarks>It keeps one connection for each route, and reconnects after the node has closed one.</remarks>
internal sealed class AnyVersionClient(ComparedCluster cluster) : IDisposable
{
    private const int CorrelationId = 1;

    private readonly Dictionary<Route, WireClient> _connections = [];

    /// <summary>Returns the response, or null if the node has closed the connection.</summary>
    public async Task<IResponse?> Send(Route route, IRequest request, short version)
    {
        if (!_connections.Remove(route, out var connection))
            connection = await LogIn(route);

        IResponse? response = null;
        try
        {
            return response = await Send(connection, request, version);
        }
        finally
        {
            if (response is null)
                connection.Dispose();
            else
                _connections[route] = connection;
        }
    }

    public static async Task<IResponse?> Send(WireClient connection, IRequest request, short version)
    {
        await connection.SendRaw(Encode(request, version));
        if (await connection.ReceiveFrame() is not { } frame)
            return null;

        return Decode(MessageFields.KeyOf(request), frame, version);
    }

    public static SaslAuthenticateRequest PlainLogin(User user, string password) =>
        new() { AuthBytes = Encoding.UTF8.GetBytes($"\0{user}\0{password}") };

    public static byte[] Encode(IRequest request, short version)
    {
        var dropped = new List<(object Owner, PropertyInfo Field, object? Value)>();
        try
        {
            while (true)
            {
                try
                {
                    return WireClient.Frame(MessageFields.KeyOf(request), request, version, CorrelationId);
                }
                catch (UnsupportedVersionException lacking) when (lacking.FieldName is { } name)
                {
                    // An outer and an inner field can have the same name, so only one is dropped at a time.
                    var (owner, field) = MessageFields
                        .Nested(request)
                        .First(slot =>
                            slot.Field.Name == name
                            && !dropped.Exists(earlier => (earlier.Owner, earlier.Field) == slot)
                        );
                    dropped.Add((owner, field, field.GetValue(owner)));
                    field.SetValue(owner, field.GetValue(Activator.CreateInstance(owner.GetType())));
                }
            }
        }
        finally
        {
            foreach (var (owner, field, value) in dropped)
                field.SetValue(owner, value);
        }
    }

    public static IResponse Decode(ApiKey key, ReadOnlyMemory<byte> frame, short version)
    {
        var type = typeof(ProduceResponse).Assembly.GetType($"{typeof(ProduceResponse).Namespace}.{key}Response")!;
        var read = typeof(AnyVersionClient).GetMethod(nameof(Read), BindingFlags.NonPublic | BindingFlags.Static)!;
        return (IResponse)read.MakeGenericMethod(type).Invoke(null, [frame, version])!;
    }

    public void Disconnect(Route route)
    {
        if (_connections.Remove(route, out var connection))
            connection.Dispose();
    }

    public void Dispose()
    {
        foreach (var connection in _connections.Values)
            connection.Dispose();
    }

    private static TResponse Read<TResponse>(ReadOnlyMemory<byte> frame, short version)
        where TResponse : IResponse<TResponse>
    {
        var reader = new MessageReader(frame);
        var isFlexible = HeaderVersions.OfResponse(TResponse.ApiKey, version) > 0;
        Assert.Equal(CorrelationId, ResponseHeader.Read(ref reader, isFlexible).CorrelationId);
        var response = TResponse.Read(ref reader, version);
        Assert.Equal(0, reader.Remaining);
        return response;
    }

    private async Task<WireClient> LogIn(Route route)
    {
        var connection = await WireClient.Connect(cluster.PortOf(route));
        if (route.User == User.Anonymous)
            return connection;

        await connection.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
        var login = await connection.Call<SaslAuthenticateResponse>(
            PlainLogin(route.User, ComparedCluster.Password),
            2
        );
        Assert.Equal(ErrorCode.None, login.ErrorCode);
        return connection;
    }
}
