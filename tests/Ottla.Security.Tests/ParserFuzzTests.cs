using System.Text;
using Ottla.Configuration.Patterns;
using Ottla.Security.Jaas;
using Ottla.Security.KeyStores;
using Ottla.Security.Principals;
using Ottla.Security.Sasl;
using Ottla.TestSupport.Fuzzing;

namespace Ottla.Security.Tests;

/// <summary>
/// Damaged input causes only the documented exception, and no allocation that its size does not explain.
/// </summary>
public sealed class ParserFuzzTests
{
    [Fact]
    public void Jaas() =>
        Fuzz<FormatException>(
            text => JaasParser.ParseFile(text),
            20_000,
            JaasTests.File,
            "a{b required c='\\101\\7';};"
        );

    [Fact]
    public void Pem() =>
        Fuzz<KeyStoreException>(
            text => PemReader.Read(text),
            10_000,
            Certificates.KeyStore(Certificates.Make("CN=node"))
        );

    [Fact]
    public void Ssl_principal_rules() =>
        Fuzz<FormatException>(
            text => new SslPrincipalRules(text, JavaPattern.Translate).Map("CN=a,OU=Services"),
            3_000,
            PrincipalRulesTests.SslRules,
            "RULE:(?<6>.*)/$1/",
            "RULE:(?<n>.*)/${n}$12\\$/,DEFAULT"
        );

    [Fact]
    public void Kerberos_name_rules() =>
        Fuzz<FormatException>(
            text => new KerberosNameRules([text], "R", JavaPattern.Translate).Map("a/b@R"),
            5_000,
            "RULE:[2:$1/$2@$0](.*@R)s/(.)@.*/$1/g/L"
        );

    [Fact]
    public void Scram() =>
        Fuzz<SaslException>(
            text =>
            {
                var server = ScramTests.Server();
                foreach (var message in text.Split('\n', 2))
                    Assert.Null(
                        server.Evaluate(Encoding.UTF8.GetBytes(message)).AsTask().GetAwaiter().GetResult().Principal
                    );
            },
            20_000,
            $"n,a=user=2C,n=user=2C,r=abc,tokenauth=true\nc=biws,r=abc,p={Convert.ToBase64String(new byte[32])}",
            "y,,n=user,r=a"
        );

    [Fact]
    public void Jks() =>
        Fuzzer.Run(
            new(
                "JKS",
                file =>
                {
                    foreach (
                        var entry in JksReader.Read(file.Span, null).Where(entry => entry.ProtectedKey is not null)
                    )
                        JksReader.DecryptKey(entry.ProtectedKey!, "key-secret");
                },
                [typeof(KeyStoreException)],
                64
            ),
            [TestEnvironment.KeytoolStore],
            20_000
        );

    private static void Fuzz<TAllowed>(Action<string> parse, int runs, params string[] corpus) =>
        Fuzzer.Run(
            new(typeof(TAllowed).Name, input => parse(Encoding.UTF8.GetString(input.Span)), [typeof(TAllowed)], 2048),
            [.. corpus.Select(Encoding.UTF8.GetBytes)],
            runs
        );
}
