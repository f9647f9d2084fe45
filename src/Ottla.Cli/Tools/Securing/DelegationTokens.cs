using System.Globalization;
using Ottla.Cli.Formatters;
using Ottla.Cli.Options;
using Ottla.Cli.Tools.ClusterAccess;
using Ottla.Cli.Tools.Warnings;
using Ottla.Client;
using Ottla.Client.Admin;

namespace Ottla.Cli.Tools.Securing;

/// <summary>`ottla delegation-tokens`: makes, renews, expires and lists delegation tokens.</summary>
internal sealed class DelegationTokens : OptionTool
{
    private readonly Option _server;
    private readonly Option _config;
    private readonly Option _create;
    private readonly Option _renew;
    private readonly Option _expire;
    private readonly Option _describe;
    private readonly Option _owner;
    private readonly Option _renewer;
    private readonly Option _maxLifetime;
    private readonly Option _renewPeriod;
    private readonly Option _expiryPeriod;
    private readonly Option _hmac;

    public DelegationTokens()
    {
        _server = Parser.Value(
            "bootstrap-server",
            "String: server to connect to",
            "The brokers to bootstrap from, as HOST:PORT,...",
            required: true
        );
        _config = Parser.Value(
            "command-config",
            "String: command-config",
            "Properties file for the admin client. Token operations require authentication.",
            required: true
        );
        _create = Parser.Flag("create", "Create a token.");
        _renew = Parser.Flag("renew", "Renew a token.");
        _expire = Parser.Flag("expire", "Expire a token early.");
        _describe = Parser.Flag("describe", "List tokens.");
        _owner = Parser.OptionalValue(
            "owner-principal",
            "String: owner-principal",
            "The token owner, as User:NAME; the caller by default."
        );
        _renewer = Parser.OptionalValue(
            "renewer-principal",
            "String: renewer-principal",
            "A principal that may renew the token, in addition to its owner."
        );
        _maxLifetime = Parser.OptionalValue(
            "max-life-time-period",
            "Long: max-life-time-period",
            "Maximum lifetime of the token, including renewals, in ms; -1 uses the " + "broker's default."
        );
        _renewPeriod = Parser.OptionalValue(
            "renew-time-period",
            "Long: renew-time-period",
            "The renewal period in ms; -1 uses the broker's default."
        );
        _expiryPeriod = Parser.OptionalValue(
            "expiry-time-period",
            "Long: expiry-time-period",
            "Time until the token expires, in ms; -1 expires it immediately."
        );
        _hmac = Parser.OptionalValue("hmac", "String: hmac", "The token's HMAC, as printed by --create.");
        AddOutputOption();
    }

    protected override string Purpose => "This tool helps to create, renew, expire, or describe delegation tokens.";

    protected override async Task<int> Run(ParsedOptions options, CliContext context)
    {
        options.Require(_server, _config);
        if (new[] { _create, _renew, _expire, _describe }.Count(options.Has) != 1)
            throw new UsageException(
                "Command must include exactly one action: --create, --renew, --expire or --describe"
            );
        if (options.Has(_create))
            options.Require(_maxLifetime);
        if (options.Has(_renew))
            options.Require(_hmac, _renewPeriod);
        if (options.Has(_expire))
            options.Require(_hmac, _expiryPeriod);
        try
        {
            using var admin = Clients.CreateAdmin(options.Text(_server)!, options.Text(_config), context);
            await RunAction(admin, options, context);
            return 0;
        }
        catch (BrokerException failure)
        {
            context.Error.WriteLine(Failures.FormatWithExceptionName(failure));
            return 1;
        }
    }

    private Task RunAction(AdminClient admin, ParsedOptions options, CliContext context)
    {
        var owners = options.All(_owner).Select(ParsePrincipal).ToList();
        if (options.Has(_create))
            return Create(admin, owners, options, context);
        if (options.Has(_renew))
            return Renew(admin, options, context);
        if (options.Has(_expire))
            return Expire(admin, options, context);
        return Describe(admin, owners, context);
    }

    private async Task Create(AdminClient admin, List<Principal> owners, ParsedOptions options, CliContext context)
    {
        var renewers = options.All(_renewer).Select(ParsePrincipal).ToList();
        var maxLifetimeMs = options.Long(_maxLifetime) ?? -1;
        context.Out.WriteLine(
            $"Calling create token operation with renewers :[{string.Join(", ", renewers)}] , max-life-time-period :{maxLifetimeMs}"
        );
        var token = await admin.Tokens.Create(
            owners.Count > 0 ? owners[0] : null,
            renewers,
            maxLifetimeMs,
            context.Cancelled
        );
        context.Out.WriteLine($"Created delegation token with tokenId : {token.Id}");
        Print([token], context);
    }

    private async Task Renew(AdminClient admin, ParsedOptions options, CliContext context)
    {
        var hmac = options.Text(_hmac)!;
        var period = options.Long(_renewPeriod) ?? -1;
        context.Out.WriteLine($"Calling renew token operation with hmac :{hmac} , renew-time-period :{period}");
        var expiryMs = await admin.Tokens.Renew(ParseHmac(hmac), period, context.Cancelled);
        context.Out.WriteLine($"Completed renew operation. New expiry date : {FormatTime(expiryMs)}");
    }

    private async Task Expire(AdminClient admin, ParsedOptions options, CliContext context)
    {
        var hmac = options.Text(_hmac)!;
        var period = options.Long(_expiryPeriod) ?? -1;
        context.Out.WriteLine($"Calling expire token operation with hmac :{hmac} , expire-time-period :{period}");
        var expiryMs = await admin.Tokens.Expire(ParseHmac(hmac), period, context.Cancelled);
        context.Out.WriteLine($"Completed expire operation. New expiry date : {FormatTime(expiryMs)}");
    }

    private static async Task Describe(AdminClient admin, List<Principal> owners, CliContext context)
    {
        context.Out.WriteLine(
            owners.Count == 0
                ? "Calling describe token operation for current user."
                : $"Calling describe token operation for owners :[{string.Join(", ", owners)}]"
        );
        var tokens = await admin.Tokens.List(owners, context.Cancelled);
        context.Out.WriteLine($"Total number of tokens : {tokens.Count}");
        Print(tokens, context);
    }

    private static void Print(IReadOnlyList<DelegationToken> tokens, CliContext context)
    {
        var table = new Table(
            ("TOKENID", 15),
            ("HMAC", 30),
            ("OWNER", 15),
            ("REQUESTER", 15),
            ("RENEWERS", 25),
            ("ISSUEDATE", 15),
            ("EXPIRYDATE", 15),
            ("MAXDATE", 15)
        );
        foreach (var token in tokens)
        {
            table.Add(
                token.Id,
                Convert.ToBase64String(token.Hmac.Span),
                $"{token.Owner}",
                $"{token.Requester}",
                $"[{string.Join(", ", token.Renewers)}]",
                FormatTime(token.IssuedMs),
                FormatTime(token.ExpiresMs),
                FormatTime(token.LatestMs)
            );
        }

        context.Out.WriteLine();
        table.Write(context);
    }

    /// <summary>
    /// A token that never expires is shown with nearly the last date that .NET can represent. One day is left for the
    /// time zone.
    /// </summary>
    private static string FormatTime(long ms)
    {
        var latestMs = DateTimeOffset.MaxValue.AddDays(-1).ToUnixTimeMilliseconds();
        var time = DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(ms, 0, latestMs));
        return time.ToLocalTime().ToString("yyyy-MM-dd'T'HH:mm", CultureInfo.InvariantCulture);
    }

    private static Principal ParsePrincipal(string text)
    {
        var colon = text.IndexOf(':', StringComparison.Ordinal);
        return colon > 0
            ? new Principal(text[..colon].Trim(), text[(colon + 1)..].Trim())
            : throw new ToolException($"expected a string in format principalType:principalName but got {text}");
    }

    private static byte[] ParseHmac(string hmac)
    {
        try
        {
            return Convert.FromBase64String(hmac);
        }
        catch (FormatException)
        {
            throw new ToolException($"--hmac {hmac} is invalid: expected the base64 text that --create printed");
        }
    }
}
