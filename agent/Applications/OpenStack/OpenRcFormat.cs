using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Applications.OpenStack;

/// <summary>Reads a Keystone account from the variables of an openrc file. Comments and other variables are ignored.</summary>
/// <remarks>
/// It needs <c>OS_AUTH_URL</c>, <c>OS_USERNAME</c>, <c>OS_PASSWORD</c> and <c>OS_PROJECT_NAME</c>. A domain other than <c>Default</c> is
/// given by <c>OS_USER_DOMAIN_NAME</c> or <c>_ID</c>, and by <c>OS_PROJECT_DOMAIN_NAME</c> or <c>_ID</c>.
/// </remarks>
internal sealed class OpenRcFormat : ICredentialFormat
{
    private const string Expected = "the file must hold header lines such as 'Authorization: token …', or OpenStack's OS_ variables";

    /// <summary>
    /// How long OpenStack's identity service remembers by default that a token was withdrawn, after it has expired, in seconds.
    /// </summary>
    private const int ExpirationBufferS = 1800;

    /// <summary>
    /// The longest that a site may say it remembers that, in seconds: two days, as long as expired tokens are taken at all.
    /// </summary>
    private const int ExpirationBufferMaxS = 172_800;

    private static readonly string[] Needed = ["OS_AUTH_URL", "OS_USERNAME", "OS_PASSWORD", "OS_PROJECT_NAME"];

    /// <inheritdoc/>
    public bool TryRead(string text, [NotNullWhen(true)] out IServiceAccount? account, out string mistake)
    {
        account = null;
        mistake = EnvironmentFile.TryParse("the file", text, out var variables, out var mistakes, isScript: true)
            ? Read(name => variables.GetValueOrDefault(name) ?? "", out account)
            : $"{Expected}, but {mistakes[0]}";
        return account is not null;
    }

    private static string Read(Func<string, string> valueOf, out IServiceAccount? account)
    {
        account = null;
        var missing = Needed.Where(name => valueOf(name).Length == 0).ToArray();
        if (missing.Length == Needed.Length) return Expected;
        if (missing.Length > 0) return $"{string.Join(" and ", missing)} {(missing.Length == 1 ? "is" : "are")} missing";

        // A script from OpenStack's dashboard prompts for the password when it runs.
        var indirect = Needed.FirstOrDefault(name => valueOf(name) is ['$', ..] value && value.Contains("OS_", StringComparison.Ordinal));
        if (indirect is not null)
            return $"{indirect} refers to another variable, which is not known here; write the value itself";
        if (!Uri.TryCreate(valueOf("OS_AUTH_URL"), UriKind.Absolute, out var url)
            || url.Scheme is not ("http" or "https") || url.UserInfo.Length + url.Query.Length + url.Fragment.Length > 0)
            return "OS_AUTH_URL is not a URL such as http://127.0.1.1:5000/v3";
        var buffer = ExpirationBufferS;
        if (valueOf("CHEOPS_EXPIRATION_BUFFER") is { Length: > 0 } given
            && !(int.TryParse(given, NumberStyles.None, CultureInfo.InvariantCulture, out buffer) && buffer <= ExpirationBufferMaxS))
        {
            return $"CHEOPS_EXPIRATION_BUFFER is not a number of seconds up to {ExpirationBufferMaxS}; "
                + "set it to expiration_buffer from the section [revoke] of keystone.conf";
        }

        account = new KeystoneAccount(url, valueOf, TimeSpan.FromSeconds(buffer));
        return "";
    }
}
