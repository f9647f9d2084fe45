namespace Ottla.Configuration.Catalogs;

internal static partial class Documentation
{
    /// <summary>Each entry has comma-separated config names, a space, and their description.</summary>
    private const string SecurityTable = """
        authorizer.class.name Class name of the authorizer. If not set, all operations are allowed.
        principal.builder.class Java class that derives the principal of an authenticated connection.
        security.providers Java classes that add security providers to the JVM.
        delegation.token.expiry.check.interval.ms How often expired delegation tokens are removed.
        delegation.token.expiry.time.ms How long a delegation token is valid unless it is renewed.
        delegation.token.max.lifetime.ms Maximum lifetime of a delegation token, including renewals.
        delegation.token.secret.key Secret used to sign delegation tokens. Must be the same on every node.
        sasl.client.callback.handler.class Java class that handles SASL client callbacks.
        sasl.enabled.mechanisms SASL mechanisms that clients may use.
        sasl.jaas.config SASL login configuration, in JAAS syntax.
        sasl.kerberos.kinit.cmd Path of the Kerberos kinit program.
        sasl.kerberos.min.time.before.relogin Minimum time between Kerberos logins, in ms.
        sasl.kerberos.principal.to.local.rules Rules that map Kerberos principals to short names. The first matching rule applies.
        sasl.kerberos.service.name Kerberos service name of the brokers.
        sasl.kerberos.ticket.renew.jitter Random jitter applied to the ticket renewal time, as a fraction.
        sasl.kerberos.ticket.renew.window.factor Fraction of a ticket's lifetime after which it is renewed.
        sasl.login.callback.handler.class Java class that handles SASL login callbacks.
        sasl.login.class Java class that performs the SASL login.
        sasl.login.connect.timeout.ms Timeout for connecting to the token endpoint during login.
        sasl.login.read.timeout.ms Timeout for a response from the token endpoint during login.
        sasl.login.refresh.buffer.seconds How long before its expiry a credential must be refreshed, in seconds.
        sasl.login.refresh.min.period.seconds Minimum time between credential refreshes, in seconds.
        sasl.login.refresh.window.factor Fraction of a credential's lifetime after which it is refreshed.
        sasl.login.refresh.window.jitter Random jitter applied to the credential refresh time, as a fraction.
        sasl.login.retry.backoff.max.ms Maximum backoff before a failed login is retried.
        sasl.login.retry.backoff.ms Initial backoff before a failed login is retried.
        sasl.mechanism.controller.protocol SASL mechanism that nodes use to authenticate to controllers.
        sasl.mechanism.inter.broker.protocol SASL mechanism that brokers use to authenticate to each other.
        sasl.oauthbearer.allow.unverified.audience Whether to accept a token whose audience cannot be verified.
        sasl.oauthbearer.allow.unverified.issuer Whether to accept a token whose issuer cannot be verified.
        sasl.oauthbearer.assertion.algorithm Algorithm used to sign the JWT assertion.
        sasl.oauthbearer.assertion.claim.aud Audience (aud) claim of the JWT assertion.
        sasl.oauthbearer.assertion.claim.exp.seconds How long the JWT assertion is valid, in seconds.
        sasl.oauthbearer.assertion.claim.iss Issuer (iss) claim of the JWT assertion.
        sasl.oauthbearer.assertion.claim.jti.include Whether the JWT assertion includes a unique ID (jti) claim.
        sasl.oauthbearer.assertion.claim.nbf.seconds How many seconds in the past the JWT assertion's validity starts (nbf claim).
        sasl.oauthbearer.assertion.claim.sub Subject (sub) claim of the JWT assertion.
        sasl.oauthbearer.assertion.file File that contains a pre-generated JWT assertion.
        sasl.oauthbearer.assertion.private.key.file File that contains the private key for signing JWT assertions.
        sasl.oauthbearer.assertion.private.key.passphrase Passphrase of the private key for signing JWT assertions.
        sasl.oauthbearer.assertion.template.file File with headers and claims to include in every JWT assertion.
        sasl.oauthbearer.client.credentials.client.id OAuth client ID that this node uses to request a token.
        sasl.oauthbearer.client.credentials.client.secret OAuth client secret that this node uses to request a token.
        sasl.oauthbearer.clock.skew.seconds Allowed clock skew between the broker and the token issuer, in seconds.
        sasl.oauthbearer.expected.audience Accepted audiences. A token must contain at least one of them.
        sasl.oauthbearer.expected.issuer Issuer that a token must contain.
        sasl.oauthbearer.jwks.endpoint.refresh.ms How often the key set (JWKS) for verifying tokens is refreshed.
        sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms Maximum backoff before a failed JWKS request is retried.
        sasl.oauthbearer.jwks.endpoint.retry.backoff.ms Initial backoff before a failed JWKS request is retried.
        sasl.oauthbearer.jwks.endpoint.url URL of the key set (JWKS) for verifying tokens.
        sasl.oauthbearer.jwt.retriever.class Java class that retrieves a token for this node.
        sasl.oauthbearer.jwt.validator.class Java class that validates client tokens.
        sasl.oauthbearer.scope Scope that this node requests for its token.
        sasl.oauthbearer.scope.claim.name Name of the token claim that contains the scope.
        sasl.oauthbearer.sub.claim.name Name of the token claim that contains the subject.
        sasl.oauthbearer.token.endpoint.url URL of the OAuth token endpoint.
        sasl.server.callback.handler.class Java class that handles SASL server callbacks, such as password checks.
        sasl.server.max.receive.size Maximum size of a message from a client that has not yet authenticated.
        ssl.allow.dn.changes Whether a replacement certificate may have a different distinguished name (DN).
        ssl.allow.san.changes Whether a replacement certificate may omit subject alternative names (SANs) of the current one.
        ssl.cipher.suites Enabled TLS cipher suites. Empty uses the platform's defaults.
        ssl.client.auth Whether clients must present a certificate: required, requested or none.
        ssl.enabled.protocols TLS versions that are enabled.
        ssl.endpoint.identification.algorithm Algorithm for verifying a server's host name against its certificate. Empty disables the check.
        ssl.engine.factory.class Java class that creates TLS engines.
        ssl.key.password Password of the private key.
        ssl.keymanager.algorithm Key manager algorithm of the JVM.
        ssl.keystore.certificate.chain The node's certificate chain, in PEM format.
        ssl.keystore.key The node's private key, in PEM format.
        ssl.keystore.location Path of the keystore, which holds the node's key and certificate.
        ssl.keystore.password Password of the keystore file.
        ssl.keystore.type Format of the keystore: JKS, PKCS12 or PEM.
        ssl.principal.mapping.rules Rules that map certificate distinguished names to short names. The first matching rule applies.
        ssl.protocol Default TLS version for connections.
        ssl.provider Name of the JVM's TLS provider.
        ssl.secure.random.implementation Random number generator used for TLS.
        ssl.trustmanager.algorithm Trust manager algorithm of the JVM.
        ssl.truststore.certificates Trusted certificates, in PEM format.
        ssl.truststore.location Path of the truststore, which holds the trusted certificates.
        ssl.truststore.password Password of the truststore file.
        ssl.truststore.type Format of the truststore: JKS, PKCS12 or PEM.
        """;
}
