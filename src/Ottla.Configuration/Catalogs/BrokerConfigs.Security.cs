namespace Ottla.Configuration.Catalogs;

public static partial class BrokerConfigs
{
    /// <remarks>
    /// The columns are the name, type, default, valid values and importance, as in Kafka's documentation. Optional
    /// flags follow: the dynamic update mode (`per-broker` or `cluster-wide`), and `internal` for a config that is
    /// described only if it is set. <see cref="Definitions.CatalogTable"/> has the notation for valid values, such as
    /// `1..` for a minimum and `{a|b}` for a choice.
    /// </remarks>
    private const string SecurityTable = """
        # authorization
        authorizer.class.name                     string   ""        any low
        delegation.token.expiry.check.interval.ms long     3600000   1.. low
        delegation.token.expiry.time.ms           long     86400000  1.. medium
        delegation.token.max.lifetime.ms          long     604800000 1.. medium
        delegation.token.secret.key               password null      any medium
        principal.builder.class                   class    org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder any medium per-broker
        security.providers                        string   null      any low

        # TLS
        ssl.allow.dn.changes                  bool     false           any low
        ssl.allow.san.changes                 bool     false           any low
        ssl.cipher.suites                     list     ""              any medium per-broker
        ssl.client.auth                       string   none            {required|requested|none} medium per-broker
        ssl.enabled.protocols                 list     TLSv1.2,TLSv1.3 any medium per-broker
        ssl.endpoint.identification.algorithm string   https           any low    per-broker
        ssl.engine.factory.class              class    null            any low    per-broker
        ssl.key.password                      password null            any medium per-broker
        ssl.keymanager.algorithm              string   SunX509         any medium per-broker
        ssl.keystore.certificate.chain        password null            any medium per-broker
        ssl.keystore.key                      password null            any medium per-broker
        ssl.keystore.location                 string   null            any medium per-broker
        ssl.keystore.password                 password null            any medium per-broker
        ssl.keystore.type                     string   JKS             any medium per-broker
        ssl.principal.mapping.rules           string   DEFAULT         any low
        ssl.protocol                          string   TLSv1.3         any medium per-broker
        ssl.provider                          string   null            any medium per-broker
        ssl.secure.random.implementation      string   null            any low    per-broker
        ssl.trustmanager.algorithm            string   PKIX            any medium per-broker
        ssl.truststore.certificates           password null            any medium per-broker
        ssl.truststore.location               string   null            any medium per-broker
        ssl.truststore.password               password null            any medium per-broker
        ssl.truststore.type                   string   JKS             any medium per-broker

        # SASL
        sasl.client.callback.handler.class                  class    null           any            medium
        sasl.enabled.mechanisms                             list     GSSAPI         any            medium per-broker
        sasl.jaas.config                                    password null           any            medium per-broker
        sasl.kerberos.kinit.cmd                             string   /usr/bin/kinit any            medium per-broker
        sasl.kerberos.min.time.before.relogin               long     60000          any            medium per-broker
        sasl.kerberos.principal.to.local.rules              list     DEFAULT        any            medium per-broker
        sasl.kerberos.service.name                          string   null           any            medium per-broker
        sasl.kerberos.ticket.renew.jitter                   double   0.05           any            medium per-broker
        sasl.kerberos.ticket.renew.window.factor            double   0.8            any            medium per-broker
        sasl.login.callback.handler.class                   class    null           any            medium
        sasl.login.class                                    class    null           any            medium
        sasl.login.connect.timeout.ms                       int      null           any            low
        sasl.login.read.timeout.ms                          int      null           any            low
        sasl.login.refresh.buffer.seconds                   short    300            any            medium per-broker
        sasl.login.refresh.min.period.seconds               short    60             any            medium per-broker
        sasl.login.refresh.window.factor                    double   0.8            any            medium per-broker
        sasl.login.refresh.window.jitter                    double   0.05           any            medium per-broker
        sasl.login.retry.backoff.max.ms                     long     10000          any            low
        sasl.login.retry.backoff.ms                         long     100            any            low
        sasl.mechanism.controller.protocol                  string   GSSAPI         any            high
        sasl.mechanism.inter.broker.protocol                string   GSSAPI         any            medium per-broker
        sasl.oauthbearer.allow.unverified.audience          bool     false          any            medium
        sasl.oauthbearer.allow.unverified.issuer            bool     false          any            medium
        sasl.oauthbearer.assertion.algorithm                string   RS256          {~ES256|RS256} medium
        sasl.oauthbearer.assertion.claim.aud                string   null           any            medium
        sasl.oauthbearer.assertion.claim.exp.seconds        int      300            0..86400       low
        sasl.oauthbearer.assertion.claim.iss                string   null           any            medium
        sasl.oauthbearer.assertion.claim.jti.include        bool     false          any            medium
        sasl.oauthbearer.assertion.claim.nbf.seconds        int      60             0..3600        low
        sasl.oauthbearer.assertion.claim.sub                string   null           any            medium
        sasl.oauthbearer.assertion.file                     string   null           any            medium
        sasl.oauthbearer.assertion.private.key.file         string   null           any            medium
        sasl.oauthbearer.assertion.private.key.passphrase   password null           any            medium
        sasl.oauthbearer.assertion.template.file            string   null           any            medium
        sasl.oauthbearer.client.credentials.client.id       string   null           any            medium
        sasl.oauthbearer.client.credentials.client.secret   password null           any            medium
        sasl.oauthbearer.clock.skew.seconds                 int      30             any            low
        sasl.oauthbearer.expected.audience                  list     ""             any            high
        sasl.oauthbearer.expected.issuer                    string   null           any            high
        sasl.oauthbearer.jwks.endpoint.refresh.ms           long     3600000        any            low
        sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms long     10000          any            low
        sasl.oauthbearer.jwks.endpoint.retry.backoff.ms     long     100            any            low
        sasl.oauthbearer.jwks.endpoint.url                  string   null           any            medium
        sasl.oauthbearer.jwt.retriever.class                class    org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever any medium
        sasl.oauthbearer.jwt.validator.class                class    org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator any medium
        sasl.oauthbearer.scope                              string   null           any            medium
        sasl.oauthbearer.scope.claim.name                   string   scope          any            low
        sasl.oauthbearer.sub.claim.name                     string   sub            any            low
        sasl.oauthbearer.token.endpoint.url                 string   null           any            medium
        sasl.server.callback.handler.class                  class    null           any            medium
        sasl.server.max.receive.size                        int      524288         any            medium
        """;
}
