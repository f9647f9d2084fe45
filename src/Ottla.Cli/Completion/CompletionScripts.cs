namespace Ottla.Cli.Completion;

/// <summary>
/// `ottla completion SHELL` prints a script that registers `ottla complete` for the `ottla` and `kafka-*` commands.
/// </summary>
internal sealed class CompletionScripts(IEnumerable<string> kafkaVerbs) : IVerb
{
    /// <summary>The placeholder for the comma-separated names of the Kafka-compatible tools.</summary>
    private const string Tools = "TOOLS";

    private const string Bash = """
        # ottla completion bash > /etc/bash_completion.d/ottla, or in ~/.bashrc: source <(ottla completion bash)
        _ottla() {
          local IFS=$'\n' line="${COMP_LINE:0:COMP_POINT}"
          COMPREPLY=($(ottla complete "$line" 2>/dev/null))
          if declare -F __ltrim_colon_completions >/dev/null; then __ltrim_colon_completions "${COMP_WORDS[COMP_CWORD]}"; fi
        }
        complete -o default -F _ottla ottla kafka-{TOOLS}{,.sh}
        """;

    private const string Zsh = """
        #compdef ottla -P kafka-*
        # ottla completion zsh > FOLDER/_ottla, with a folder of $fpath; or in ~/.zshrc, behind compinit: source <(ottla completion zsh)
        _ottla() {
          local -a found
          found=("${(@f)$(ottla complete "${(j: :)words[1,CURRENT]}" 2>/dev/null)}")
          [[ -n "$found" ]] && compadd -a found || _files
        }
        if [[ "${funcstack[1]}" = _ottla ]]; then _ottla; else compdef _ottla ottla -P 'kafka-*'; fi
        """;

    private const string Fish = """
        # ottla completion fish > ~/.config/fish/completions/ottla.fish
        for tool in ottla kafka-{TOOLS}{,.sh}
          complete -c $tool -a '(ottla complete (commandline -cp | string collect) 2>/dev/null)'
          complete -c $tool --no-files -n 'contains -- (commandline -poc)[-1] ottla --topic --group'
        end
        """;

    private const string PowerShell = """
        # in $PROFILE: ottla completion powershell | Out-String | Invoke-Expression
        $tools = 'TOOLS'.Split(',') | ForEach-Object { "kafka-$_"; "kafka-$_.sh" }
        Register-ArgumentCompleter -Native -CommandName (@('ottla') + $tools) -ScriptBlock {
          param($word, $ast, $position)
          $line = "$ast".PadRight($position).Substring(0, $position)
          ottla complete $line 2>$null | ForEach-Object { [System.Management.Automation.CompletionResult]::new($_) }
        }
        """;

    public Task<int> Run(string[] args, CliContext context)
    {
        var script = args switch
        {
            ["bash"] => Bash,
            ["zsh"] => Zsh,
            ["fish"] => Fish,
            ["powershell"] => PowerShell,
            _ => null,
        };
        if (script is not null)
        {
            context.Out.WriteLine(script.Replace(Tools, string.Join(',', kafkaVerbs), StringComparison.Ordinal));
            return Task.FromResult(0);
        }

        var isHelpRequest = args is ["--help"];
        var writer = isHelpRequest ? context.Out : context.Error;
        writer.WriteLine(
            "usage: ottla completion bash|zsh|fish|powershell     prints a completion script with installation instructions"
        );
        return Task.FromResult(isHelpRequest ? 0 : 1);
    }
}
