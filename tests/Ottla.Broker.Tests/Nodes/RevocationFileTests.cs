using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Ottla.Broker.Security;
using Ottla.Runtime.Files;
using Ottla.Security.KeyStores;
using Ottla.Security.Settings;

namespace Ottla.Broker.Tests.Nodes;

public sealed class RevocationFileTests
{
    [Fact]
    public void A_changed_file_is_loaded_and_a_damaged_or_missing_one_keeps_the_previous_lists()
    {
        var files = new MemoryFileSystem();
        var environment = new SecurityEnvironment(files, TimeProvider.System) { RevokedCertificates = new() };
        var properties = new SecurityProperties(_ => "/crl", environment);
        Assert.Throws<SecurityConfigException>(() => new RevocationFile(properties, NullLogger.Instance));

        var (first, firstList) = Revoked("first");
        var (second, secondList) = Revoked("second");
        files.Overwrite("/crl", Convert.FromBase64String(firstList.Split("-----")[2]));
        var file = new RevocationFile(properties, NullLogger.Instance);
        Assert.Equal([first], environment.RevokedCertificates.Current);

        var savedOnWindows = "\uFEFF" + (firstList + secondList).ReplaceLineEndings("\r\n");
        foreach (var text in new[] { savedOnWindows, "", firstList + secondList[..99], null })
        {
            if (text is null)
                files.DeleteFile("/crl");
            else
                files.Overwrite("/crl", Encoding.UTF8.GetBytes(text));
            file.Poll();
            file.Poll();
            Assert.True(environment.RevokedCertificates.Current.SetEquals([first, second]), text);
        }

        (CertificateId Id, string List) Revoked(string name)
        {
            using var authority = CertificateAuthority.Create(name, TimeSpan.FromDays(9), environment);
            var id = CertificateId.Of(X509Certificate2.CreateFromPem(authority.Issue("bob", [], TimeSpan.FromDays(1))));
            return (id, authority.CreateRevocationList([id]));
        }
    }
}
