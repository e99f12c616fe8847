using Cheops.Agent.Health;
using Cheops.Agent.Mesh;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Hosting;

/// <summary>Finds out when the certificates end that the settings name.</summary>
internal static class CertificateEnds
{
    public static List<CertificateEnd> Of(AgentSettings settings)
    {
        var ends = new List<CertificateEnd>();
        foreach (var service in settings.Services)
        {
            Add(Variables.TlsCert, service.Name, isChain: true, service.Tls?.CertificateFile);
            Add(Variables.TlsClientCa, service.Name, isChain: false, service.Tls?.ClientCaFile);
            Add(Variables.UpstreamCert, service.Name, isChain: true, service.UpstreamTls.CertificateFile);
            Add(Variables.UpstreamCa, service.Name, isChain: false, service.UpstreamTls.CaFile);
        }

        if (settings.Mesh.Tls is { } mesh)
        {
            Add(Variables.MeshCert, "", isChain: true, mesh.CertificateFile);
            Add(Variables.MeshCert, "bulk", isChain: true, MeshTls.BulkPath(mesh.CertificateFile));
            Add(Variables.MeshCa, "", isChain: false, mesh.CaFile);
        }

        return ends;

        // A chain ends with its first certificate to end. A bundle of CAs may keep old ones beside their successors.
        void Add(string setting, string subject, bool isChain, string? file)
        {
            DateTime? end = null;
            try
            {
                foreach (var certificate in Certificates.Authorities(file) ?? [])
                {
                    var its = certificate.NotAfter.ToUniversalTime();
                    if (end is null || (isChain ? its < end : its > end)) end = its;
                    certificate.Dispose();
                }
            }
            catch (IOException)
            {
                // The bulk certificate is optional, and the check of the settings has reported any other file.
            }

            if (end is { } at) ends.Add(new(setting, subject, at));
        }
    }
}
