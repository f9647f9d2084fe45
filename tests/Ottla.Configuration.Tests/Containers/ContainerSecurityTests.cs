using System.Text;
using Ottla.Configuration.Containers;
using Ottla.Configuration.Sources;
using Ottla.Runtime.Files;

namespace Ottla.Configuration.Tests.Containers;

public sealed class ContainerSecurityTests
{
    private readonly MemoryFileSystem _files = new();
    private readonly List<string> _errors = [];

    [Fact]
    public void The_apache_and_confluent_variables_name_files_among_the_secrets()
    {
        Write("/etc/kafka/secrets/store-password", "secret\r\n");
        var values = Fill(
            "SSL://:9092",
            ("KAFKA_SSL_KEYSTORE_FILENAME", "node.jks"),
            ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "store-password")
        );
        Assert.Equal(
            ("/etc/kafka/secrets/node.jks", "secret"),
            (values["ssl.keystore.location"], values["ssl.keystore.password"])
        );
        Assert.Empty(_errors);
    }

    [Fact]
    public void A_password_in_place_of_its_file_is_refused_and_not_shown()
    {
        Fill("SSL://:9092", ("KAFKA_SSL_KEY_CREDENTIALS", "hunter2"));
        Assert.StartsWith("KAFKA_SSL_KEY_CREDENTIALS must name a readable file", Assert.Single(_errors));
        Assert.DoesNotContain("hunter2", _errors[0]);
    }

    [Fact]
    public void Bitnami_stores_and_users_become_configs()
    {
        Write("/opt/bitnami/kafka/config/certs/kafka.keystore.jks", "");
        var values = Fill(
            "SASL_SSL://:9092",
            ("KAFKA_CERTIFICATE_PASSWORD", "secret"),
            ("KAFKA_CLIENT_USERS", "alice,bob"),
            ("KAFKA_CLIENT_PASSWORDS", "a\"1,b2")
        );
        Assert.Equal(("secret", "required"), (values["ssl.keystore.password"], values["ssl.client.auth"]));
        Assert.EndsWith(
            """required "user_alice"="a\"1" "user_bob"="b2";""",
            values["listener.name.sasl_ssl.plain.sasl.jaas.config"]
        );
    }

    [Fact]
    public void No_user_exists_without_a_password() => Assert.Equal(["listeners"], Fill("SASL_PLAINTEXT://:9092").Keys);

    private void Write(string path, string text)
    {
        _files.CreateDirectory(Path.GetDirectoryName(path)!);
        _files.Replace(path, Encoding.UTF8.GetBytes(text));
    }

    private Dictionary<string, string> Fill(string listeners, params (string Name, string Value)[] variables)
    {
        var values = new Dictionary<string, StaticValue>
        {
            ["listeners"] = new(listeners, ConfigOrigin.InEnvironment("KAFKA_LISTENERS")),
        };
        new ContainerSecurityTranslator(
            values,
            variables.ToDictionary(variable => variable.Name, variable => variable.Value),
            _files,
            _errors,
            []
        ).AddConfigs();
        return values.ToDictionary(value => value.Key, value => value.Value.Text);
    }
}
