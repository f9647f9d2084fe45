namespace Ottla.Testing;

/// <summary>What an embedded cluster requires of its clients.</summary>
public enum EmbeddedSecurity
{
    /// <summary>Neither encryption nor authentication.</summary>
    None,

    /// <summary>TLS without authentication.</summary>
    Ssl,

    /// <summary>TLS with a client certificate, whose common name is the user.</summary>
    MutualTls,

    /// <summary>A user name and password by PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, without encryption.</summary>
    SaslPlaintext,

    /// <summary>A user name and password by PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, over TLS.</summary>
    SaslSsl,
}
