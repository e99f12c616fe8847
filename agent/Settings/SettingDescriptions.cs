using System.Text;

namespace Cheops.Agent.Settings;

/// <summary>
/// Every variable, for <c>cheops explain</c>, <c>man cheops.env</c> and <c>docs/reference/settings.md</c>. Tests hold it equal with what
/// the agent reads and reloads. Nothing here is static data, so a running agent pays nothing for it.
/// </summary>
internal static class SettingDescriptions
{
    /// <summary>What holds for all settings, in Markdown.</summary>
    public static string General() => Encoding.UTF8.GetString("""
        All settings are environment variables. A single site needs only two:

            CHEOPS_SITE=Site1
            CHEOPS_SERVICES=shop@127.0.0.1:8080=http://127.0.0.1:8081

        The installed agent reads them from `/etc/cheops/cheops.env`. `cheops check` reports all errors at once, and changes nothing.
        `cheops explain VARIABLE` describes one variable.

        An unknown variable that begins with `CHEOPS_` is an error, and the message suggests the nearest known name.

        ## Environment files

        `--env-file FILE` reads variables from a file. Variables in the environment take precedence.

        - `NAME=value`, `NAME = value` and `export NAME=value` all set a variable.
        - Single and double quotes work as in a shell.
        - A `\` at the end of a line continues the value on the next line.
        - `#` or `;` at the start of a line begins a comment. So does a space and `#` after a value.
        - The file may be in UTF-8, UTF-16 or UTF-32, with any line endings.

        systemd's `EnvironmentFile=` and docker's `--env-file` treat a comment after a value as part of the value. The agent reports that as
        an error. In files for these tools, put comments on lines of their own.

        ## Settings for one service

        Some variables take a service's name as a suffix. Write the name in upper case, with `_` in place of `-` and `.`:

            CHEOPS_UPSTREAM_CA_KUBE=/etc/cheops/kube-ca.crt

        For that service, the variable with the suffix overrides the general one, even if its value is empty.

        ## Reload and restart

        `systemctl reload cheops` checks the settings, and then sends SIGHUP to the agent. If the settings are invalid, the reload fails,
        and the old settings stay in force.

        A reload applies some variables, and reads certificates, keys and credentials again. The other variables need `systemctl restart
        cheops`. `cheops status` and the log name the changed variables that wait for a restart.

        While any changed variable needs a restart, changes to these variables wait for that restart too: `CHEOPS_PEERS`, `CHEOPS_JOIN`,
        `CHEOPS_ADMIT`, `CHEOPS_PROOF`, `CHEOPS_TRUSTED_PROXIES`, `CHEOPS_DEFAULT_SCOPES` and `CHEOPS_FAIL_OVER_AFTER`.

        ## Certificate files

        Certificates and keys must be PEM, and a key must have no passphrase. For a DER file, the error gives the command that converts it.
        An expired certificate causes only a warning.

        Every certificate in a CA file is a trust anchor, even an intermediate one. Listing an intermediate CA does not make its root or its
        siblings trusted.

        ## Variables for traces

        The `OTEL_` variables follow OpenTelemetry's specification. An invalid value gets a warning and is ignored, so it never stops the
        agent. Each `OTEL_EXPORTER_OTLP_X` also has the form `OTEL_EXPORTER_OTLP_TRACES_X`, which takes precedence. The agent reads only the
        `OTEL_` variables that `cheops explain` lists.

        ## Lines without effect

        The agent starts despite the following lines, and warns with the file and line number. The warning appears in `cheops check`, in
        `cheops status`, and in the log at each start and reload. It never shows the value.

        - A variable that the agent does not read, such as `cheops_allow`, `CHEOP_ALLOW` or `HTTPS_PROXY`. The agent takes only its own
          `CHEOPS_` and `OTEL_` variables from the file. In the environment, only names close to its own get a warning.
        - A repeated variable. The last line counts, so a list belongs in one line.
        - A variable that the environment or the unit sets to another value. The environment counts.
        - A second variable in one line, or a variable after a line that ends in a stray `\`. It becomes part of the previous value.
        - An empty `CHEOPS_ALLOW`. All sites may then write. `*=none` allows none.
        - An empty `CHEOPS_ADMINS`, `CHEOPS_ADMIT`, `CHEOPS_PROOF`, `CHEOPS_RELAY`, `CHEOPS_FOREIGN_USERS`, `CHEOPS_USERS`,
          `CHEOPS_PATH_SCOPES`, `CHEOPS_DRIFT`, `CHEOPS_TLS_CERT`, `CHEOPS_TLS_CLIENT_CA`, `CHEOPS_UPSTREAM_CA` or `CHEOPS_DATA`. The
          default applies. An empty variable with a suffix gets no warning if it exempts one service from a general file.
        - A general variable that every service overrides.
        - `CHEOPS_UPSTREAM_CA`, `CHEOPS_UPSTREAM_CERT` or `CHEOPS_UPSTREAM_KEY` without an `https` instance.
        - `CHEOPS_FOREIGN_USERS=prefixed` for a service to which the agent asserts no users.
        - `CHEOPS_MESH_CERT` or `CHEOPS_NATS_URL` without `CHEOPS_PEERS`.
        - `CHEOPS_API_GROUP` without an API.
        - An `OTEL_` option that does not apply, such as a CA for an `http` collector.
        """u8);

    public static SettingSection[] Sections() =>
    [
        SiteDescriptions.Site(), SiteDescriptions.Tls(), SiteDescriptions.Scopes(), SiteDescriptions.Replication(), SiteDescriptions.Api(),
        MeshDescriptions.Invitations(), MeshDescriptions.Links(), MeshDescriptions.Peers(), MeshDescriptions.Rights(),
        TraceDescriptions.Traces(),
    ];
}
