namespace Cheops.Agent.Cli;

/// <summary>What holds for all commands. <c>man cheops</c> and the commands' reference begin a section at each line in capitals.</summary>
internal static class GeneralHelp
{
    /// <summary>The word after <c>cheops help</c>.</summary>
    public const string Topic = "general";

    public const string Text = """
        EXIT CODES

          0  The command succeeded.
          1  The command failed.
          2  An argument, a setting or a scope has an error.
          3  The agent does not respond.

        'cheops run' and 'cheops profile try' exit with the code of the command that they run.

        WHO MAY RUN A COMMAND

        Any user may list sites, replicants and operations. These commands must run on the agent's machine,
        as root, as the agent's user, or as a member of CHEOPS_API_GROUP:
          - every command that changes something
          - 'cheops ping', 'cheops replicants check' and 'cheops profile try'

        Other users do not see the values of fields, or text from services.

        WHICH AGENT A COMMAND REACHES

        A command takes each setting from the first of these that has it:
          - an option, such as --api
          - the CHEOPS_ variables of the environment
          - the file of --env-file, or else the installed settings in /etc/cheops/cheops.env
          - the default, which is 127.0.0.1:7070 for the API

        The installed settings are not read with --api, or if the environment has CHEOPS_SITE,
        CHEOPS_SERVICES, CHEOPS_API_LISTEN or CHEOPS_DATA. So a second agent on the machine inherits nothing
        from the installed one.

        Only root and the group cheops may read the installed settings. For other users, a command tries the
        default address.

        OUTPUT FORMATS

          a terminal        Sorted tables with abbreviated ids, and the command to run next if something is
                            wrong.
          -o wide           The same, with more columns and whole ids.
          a pipe or a file  Plain tables with whole ids.
          -o json           The response of the agent's API. Later versions may add members.

        A list stops at 1000 rows, and says so. --limit N shows more. NO_COLOR=1 or TERM=dumb turns color
        off. Control characters are shown as \u001b. A command that the output advises is quoted for the
        shell, so copy it from there and not from JSON.

        ABBREVIATED IDS

        Tables show a long id as its first eight and last four characters, such as af28c02e..2b84. Commands
        accept that form, the whole id, or a prefix:
          - at least 4 characters for an operation, a conflict or a group
          - at least 8 characters for a meta-id that is a UUID, alone or at the end of a path

        'cheops replicants add-site' accepts no prefix in a path. An abbreviation that fits several ids is
        an error, and changes nothing. Use whole ids in scripts. Put -- before an id that begins with a
        dash.

        WAITING FOR LONG COMMANDS

        'cheops replicants add-site', 'cheops replicants check', 'cheops replicants repair' and
        'cheops join' can take minutes or hours. On a terminal they show their progress. By default each
        stops waiting within about a minute.
          --wait     The command ends only when the work has finished or failed, and exits with 0 only if
                     all is done. It outlasts a restart of the agent of up to a minute.
          --timeout  The same with a time limit, such as 90s or 1h30m. Use it in scripts, since a site may
                     stay down.

        After Ctrl-C or a timeout, the command says whether the work continues. The agent finishes a join,
        and the replicant that it is copying or repairing. After 15 s it starts nothing more. Repeat the
        command with --wait to follow or resume the work.
        """;
}
