using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Security;
using Ottla.Runtime.Files;
using Ottla.Security.Jaas;
using Ottla.Security.Settings;

namespace Ottla.Broker.Tests.Net;

public sealed class JwtValidatorTests : IDisposable
{
    private readonly MemoryFileSystem _files = new();
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly JwtValidator _validator;

    public JwtValidatorTests()
    {
        var point = _key.ExportParameters(includePrivateParameters: false).Q;
        var (x, y) = (Base64Url.EncodeToString(point.X), Base64Url.EncodeToString(point.Y));
        _files.Overwrite(
            "/keys.json",
            Json($"{{'keys':[{{'kty':'EC','crv':'P-256','kid':'k','x':'{x}','y':'{y}'}}]}}")
        );
        var values = new Dictionary<string, string>
        {
            [KeySource.UrlConfigName] = "file:///keys.json",
            ["sasl.oauthbearer.expected.issuer"] = "provider",
            ["sasl.oauthbearer.expected.audience"] = "kafka",
        };
        var environment = new SecurityEnvironment(_files, TimeProvider.System) { RequiresAllowedUrls = false };
        var module = new JaasModule(JaasModule.OAuthBearer, new Dictionary<string, string>());
        _validator = new(
            new KafkaTokenRules(new(values.GetValueOrDefault, environment), module),
            environment,
            NullLogger.Instance
        );
    }

    [Theory]
    [InlineData("'sub':' admin '", "admin")]
    [InlineData("'sub':'admin\u00a0'", "admin\u00a0")]
    [InlineData("'sub':'2026-01-01T00:00:00Z'", "2026-01-01T00:00:00Z")]
    [InlineData("'sub':'alice','sub':'admin'", null)]
    [InlineData("'sub':['admin']", null)]
    [InlineData("'sub':'admin','nbf':'tomorrow'", null)]
    [InlineData("'sub':'admin','nbf':99999999999", null)]
    public async Task Claims_are_read_exactly(string claims, string? user) => Assert.Equal(user, await UserOf(claims));

    [Fact]
    public async Task A_critical_extension_is_refused() =>
        Assert.Null(await UserOf("'sub':'admin'", ",'crit':['new'],'new':1"));

    [Theory]
    [InlineData("{'keys':[]}", null)]
    [InlineData("{'error':'try again'}", "admin")]
    public async Task An_empty_key_set_withdraws_the_keys_but_an_error_does_not(string response, string? user)
    {
        await _validator.Keys!.Load();
        _files.Overwrite("/keys.json", Json(response));
        await Assert.ThrowsAsync<SecurityConfigException>(_validator.Keys.Load);
        Assert.Equal(user, await UserOf("'sub':'admin'"));
    }

    [Fact]
    public async Task A_provider_that_is_down_fails_only_the_logins()
    {
        var values = new Dictionary<string, string>
        {
            [KeySource.UrlConfigName] = $"http://127.0.0.1:{ReservedPort.Next()}/keys",
            ["sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"] = "1",
        };
        var module = new JaasModule(JaasModule.OAuthBearer, new Dictionary<string, string>());
        using var keys = new SigningKeys(
            KeySource.OfKafka(new(values.GetValueOrDefault, SecurityEnvironment.OfApplication()), module),
            TimeProvider.System,
            NullLogger.Instance
        );
        await keys.Load();
        Assert.Empty(await keys.Find("k"));
    }

    public void Dispose()
    {
        _validator.Dispose();
        _key.Dispose();
    }

    private static byte[] Json(string text) => Encoding.UTF8.GetBytes(text.Replace('\'', '"'));

    private async Task<string?> UserOf(string claims, string moreHeaders = "")
    {
        var header = Base64Url.EncodeToString(Json($"{{'alg':'ES256','kid':'k'{moreHeaders}}}"));
        var payload = Base64Url.EncodeToString(
            Json($"{{'iss':'provider','aud':['kafka'],'iat':1,'exp':99999999999,{claims}}}")
        );
        var signature = _key.SignData(Encoding.ASCII.GetBytes($"{header}.{payload}"), HashAlgorithmName.SHA256);
        var (user, _, _) = await _validator.Validate($"{header}.{payload}.{Base64Url.EncodeToString(signature)}");
        return user;
    }
}
