using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Ottla.Broker.Security;
using Ottla.Runtime.Files;
using Ottla.Security.Jaas;
using Ottla.Security.Sasl;
using Ottla.Security.Settings;

namespace Ottla.Broker.Tests.Net;

/// <summary>Options omit `oauth.`. The value `absent` removes an option or a claim. The time is 1,000 s.</summary>
public sealed class StrimziValidatorTests : IAsyncLifetime
{
    private const string Audience = "check.audience=true client.id=kafka";
    private const string Fallback =
        "username.claim=name username.prefix=u- fallback.username.claim=cid fallback.username.prefix=c-";
    private const string Nested = "username.claim=['user'].['name'] fallback.username.claim=['a.b']['c']";

    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeSeconds(1_000));
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly Dictionary<string, string> _variables = [];
    private readonly Dictionary<string, string> _properties = [];
    private readonly WebApplication _provider;
    private volatile bool _isProviderDown;
    private volatile string? _authorization;

    public StrimziValidatorTests()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _provider = builder.Build();
        _provider.Run(ServeKeys);
    }

    public ValueTask InitializeAsync() => new(_provider.StartAsync());

    public ValueTask DisposeAsync()
    {
        _key.Dispose();
        return _provider.DisposeAsync();
    }

    [Theory]
    [InlineData("", "", "s1")]
    [InlineData("", "'typ':'absent'", null)]
    [InlineData("", "'typ':'bearer'", null)]
    [InlineData("", "'typ':'absent','token_type':'Bearer'", "s1")]
    [InlineData("", "'typ':'ID','token_type':'Bearer'", null)]
    [InlineData("check.access.token.type=no", "'typ':'ID'", "s1")]
    [InlineData("valid.token.type=access", "'typ':'access'", null)]
    [InlineData("", "'iss':'absent'", null)]
    [InlineData("", "'iss':'idp/'", null)]
    [InlineData("check.issuer=false valid.issuer.uri=absent", "'iss':'other'", "s1")]
    [InlineData("check.issuer=false", "'iss':'other'", null)]
    [InlineData("client.id=kafka audience=kafka", "'aud':'x'", "s1")]
    [InlineData(Audience, "'aud':['x','kafka']", "s1")]
    [InlineData(Audience, "'aud':'x kafka'", "s1")]
    [InlineData(Audience, "'aud':'x,kafka'", null)]
    [InlineData(Audience, "'azp':'kafka'", null)]
    [InlineData("", "'sub':'absent'", null)]
    [InlineData("", "'sub':42", "42")]
    [InlineData("", "'sub':' s1 '", " s1 ")]
    [InlineData("username.claim=name", "'name':'alice','sub':'absent'", "alice")]
    [InlineData("username.claim=name", "'name':''", null)]
    [InlineData("username.claim=name", "'name':true", "true")]
    [InlineData(Fallback, "'name':'alice','cid':'app'", "u-alice")]
    [InlineData(Fallback, "'name':['alice'],'cid':'app'", "c-app")]
    [InlineData(Fallback, "'name':null,'cid':'app'", "u-null")]
    [InlineData(Fallback, "", null)]
    [InlineData("username.prefix=u-", "", null)]
    [InlineData("username.claim=user.name", "'user':{'name':'nested'}", null)]
    [InlineData("username.claim=user.name", "'user.name':'flat'", "flat")]
    [InlineData(Nested, "'user':{'name':' Alice '}", "Alice")]
    [InlineData(Nested, "'user.name':'flat'", null)]
    [InlineData(Nested, "'user':{'name':null},'a.b':{'c':'deep'}", "deep")]
    [InlineData("username.claim=['names'][0]", "'names':['a','b']", "a")]
    [InlineData("username.claim=$.user.name", "'user':{'name':'n'}", null)]
    [InlineData("username.claim=$.user.name force.jsonpath.username.extraction=true", "'user':{'name':'n'}", "n")]
    [InlineData("", "'exp':'absent'", null)]
    [InlineData("", "'exp':998", null)]
    [InlineData("", "'exp':'2000'", "s1")]
    [InlineData("groups.claim=$.groups", "", "s1")]
    public async Task A_token_gets_the_result_that_was_observed_with_the_plug_in(
        string options,
        string claims,
        string? user
    ) => Assert.Equal(user, (await Validate(options, Token(claims))).Subject);

    [Theory]
    [InlineData("'name':'a','nbf':1300")]
    [InlineData("'name':1e2,'cid':'app'")]
    public async Task An_early_token_and_an_ambiguous_name_are_refused(string claims) =>
        Assert.Null((await Validate(Fallback, Token(claims))).Subject);

    [Theory]
    [InlineData("", null, null)]
    [InlineData("", "unknown", null)]
    [InlineData("", "unset", null)]
    [InlineData("", "enc", null)]
    [InlineData("jwks.ignore.key.use=true", "unset", "s1")]
    [InlineData("jwks.ignore.key.use=true", "enc", "s1")]
    public async Task A_token_must_name_a_key_for_signatures(string options, string? keyId, string? user) =>
        Assert.Equal(user, (await Validate(options, Token(keyId: keyId))).Subject);

    [Fact]
    public async Task Keys_expire_during_an_outage_and_return_after_it()
    {
        using var validator = Create("server.bearer.token=proof");
        Assert.Equal("s1", (await validator.Validate(Token())).Subject);
        Assert.Equal("Bearer proof", _authorization);

        _isProviderDown = true;
        _time.Advance(TimeSpan.FromSeconds(359));
        Assert.Equal("s1", (await validator.Validate(Token())).Subject);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null((await validator.Validate(Token())).Subject);

        _isProviderDown = false;
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("s1", (await validator.Validate(Token())).Subject);
    }

    [Fact]
    public async Task Groups_come_from_a_list_or_a_string_and_can_be_required()
    {
        const string options = "groups.claim=$.realm.roles";
        _properties["ottla.sasl.oauthbearer.allowed.groups"] = "b";

        Assert.Equal(["a", "b"], (await Validate(options, Token("'realm':{'roles':'a, b,'}"))).Groups);
        Assert.Equal(["a,c", "b"], (await Validate(options, Token("'realm':{'roles':['a,c','b']}"))).Groups);
        Assert.Null((await Validate(options, Token("'realm':{'roles':['a']}"))).Subject);
    }

    [Fact]
    public async Task A_system_property_wins_over_a_variable_and_that_over_the_module()
    {
        var token = Token("'a':'module','b':'variable','c':'property'");
        _variables["OAUTH_USERNAME_CLAIM"] = "b";
        Assert.Equal("variable", (await Validate("username.claim=a", token)).Subject);

        _variables["JAVA_TOOL_OPTIONS"] = "-Doauth.username.claim=c";
        Assert.Equal("property", (await Validate("username.claim=a", token)).Subject);

        _variables["OAUTH_CUSTOM_CLAIM_CHECK"] = "@.a";
        Assert.Contains("OAUTH_CUSTOM_CLAIM_CHECK", Assert.Throws<SecurityConfigException>(() => Create("")).Message);
    }

    [Theory]
    [InlineData("valid.issuer.uri=absent")]
    [InlineData("jwks.endpoint.uri=absent")]
    [InlineData("introspection.endpoint.uri=hunter")]
    [InlineData("custom.claim.check=hunter")]
    [InlineData("chek.audience=hunter")]
    [InlineData("check.audience=true")]
    [InlineData("fallback.username.claim=a")]
    [InlineData("fallback.username.prefix=a")]
    [InlineData("server.bearer.token.location=/missing")]
    [InlineData("access.token.is.jwt=false")]
    [InlineData("check.access.token.type=maybe")]
    [InlineData("username.claim=[user].[name]")]
    [InlineData("groups.claim=$..roles")]
    [InlineData("jwks.refresh.seconds=301")]
    [InlineData("jwks.expiry.seconds=359")]
    public void An_option_that_cannot_be_applied_is_refused_by_name(string option)
    {
        var message = Assert.Throws<SecurityConfigException>(() => Create(option)).Message;

        Assert.Contains($"oauth.{option.Split('=')[0]}", message);
        Assert.DoesNotContain("hunter", message);
    }

    [Fact]
    public void A_listener_that_a_client_adds_needs_an_allowed_URL() =>
        Assert.Contains(
            "allowed.urls",
            Assert.Throws<SecurityConfigException>(() => Create("", isDynamic: true)).Message
        );

    private static JsonObject Json(string members) => JsonNode.Parse($"{{{members.Replace('\'', '"')}}}")!.AsObject();

    private static string Encode(JsonObject part) =>
        Base64Url.EncodeToString(Encoding.UTF8.GetBytes(part.ToJsonString()));

    private Task ServeKeys(HttpContext context)
    {
        var point = _key.ExportParameters(includePrivateParameters: false).Q;
        var (x, y) = (Base64Url.EncodeToString(point.X), Base64Url.EncodeToString(point.Y));
        string[] kinds = ["'kid':'sig','use':'sig'", "'kid':'enc','use':'enc'", "'kid':'unset'"];
        var keys = kinds.Select(kind => $"{{'kty':'EC','crv':'P-256','x':'{x}','y':'{y}',{kind}}}");
        _authorization = context.Request.Headers.Authorization;
        context.Response.StatusCode = _isProviderDown ? 404 : 200;
        return context.Response.WriteAsync(Json($"'keys':[{string.Join(',', keys)}]").ToJsonString());
    }

    private JwtValidator Create(string changes, bool isDynamic = false)
    {
        var options = $"{changes} valid.issuer.uri=idp jwks.endpoint.uri={_provider.Urls.Single()}"
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(option => option.Split('=', 2))
            .DistinctBy(pair => pair[0])
            .Where(pair => pair[1] != "absent")
            .ToDictionary(pair => $"oauth.{pair[0]}", pair => pair[1]);
        var environment = new SecurityEnvironment(new MemoryFileSystem(), _time);
        var listener = new SecurityProperties(_properties.GetValueOrDefault, environment);
        var rules = new StrimziTokenRules(new(listener, new(JaasModule.OAuthBearer, options), _variables), isDynamic);
        return new JwtValidator(rules, environment, NullLogger.Instance);
    }

    private async Task<TokenVerdict> Validate(string options, string token)
    {
        using var validator = Create(options);
        return await validator.Validate(token);
    }

    private string Token(string changes = "", string? keyId = "sig")
    {
        var claims = Json("'iss':'idp','sub':'s1','typ':'Bearer','exp':2000");
        foreach (var (name, value) in Json(changes))
        {
            claims.Remove(name);
            if (value?.ToString() != "absent")
                claims[name] = value?.DeepClone();
        }

        var header = Json(keyId is null ? "'alg':'ES256'" : $"'alg':'ES256','kid':'{keyId}'");
        var signed = $"{Encode(header)}.{Encode(claims)}";
        var signature = _key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256);
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }
}
