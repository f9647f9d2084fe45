using System.Buffers.Text;
using System.Text;
using Ottla.Client;
using Ottla.Testing;

namespace Ottla.TestSupport.Clients;

/// <summary>A cluster that accepts unsigned OAuth tokens, and a token for it.</summary>
internal static class UnsignedTokens
{
    public static Task<EmbeddedKafka> StartCluster(EmbeddedSecurity security) =>
        EmbeddedKafka.StartAsync(options =>
        {
            (options.Security, options.Timeout) = (security, TestWait.Timeout);
            options.Config["ottla.sasl.oauthbearer.allow.unsigned"] = "true";
            options.Config["listener.name.client.sasl.enabled.mechanisms"] = "OAUTHBEARER";
            options.Config["listener.name.client.oauthbearer.sasl.jaas.config"] =
                "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"broker\";";
        });

    /// <param name="statedLifetime">
    /// The lifetime reported to the client. The brokers accept the token for an hour.
    /// </param>
    public static ValueTask<KafkaOAuthToken> Issue(TimeSpan statedLifetime)
    {
        var now = DateTimeOffset.UtcNow;
        string[] parts =
        [
            """{"alg":"none"}""",
            $$"""{"sub":"alice","exp":{{now.AddHours(1).ToUnixTimeSeconds()}}}""",
            "",
        ];
        var jwt = string.Join('.', parts.Select(part => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(part))));
        return new(new KafkaOAuthToken(jwt, now + statedLifetime));
    }
}
