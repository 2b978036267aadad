/**
 * The shell completion scripts. They call `__complete` on each Tab and contain no command names, so
 * they never become outdated.
 */

/** By shell. `completionScript` replaces `$PROGRAM`, and turns `$RB{` into `${`. */
export const SCRIPTS: ReadonlyMap<string, string> = new Map([
  [
    'bash',
    String.raw`# bash completion for $PROGRAM
_$PROGRAM() {
  local rest="$RB{COMP_LINE:0:COMP_POINT}" words=() word i
  # Bash splits words at = and :, so rejoin them into the arguments that the program receives.
  for ((i = 0; i <= COMP_CWORD; i++)); do
    word="$RB{COMP_WORDS[i]}"
    if ((i == 0)) || [[ $rest == [[:space:]]* ]]; then
      rest="$RB{rest#"$RB{rest%%[![:space:]]*}"}"
      ((i == COMP_CWORD)) && word="$rest"
      words+=("$word")
    else
      ((i == COMP_CWORD)) && word="$rest"
      words[$RB{#words[@]} - 1]+="$word"
    fi
    rest="$RB{rest#"$word"}"
  done
  local last=$(($RB{#words[@]} - 1)) program="$RB{words[0]/#\~/$HOME}"
  local response directive breaks='' flag='' consumed=''
  words[last]="$RB{words[last]#[\"\']}"
  local typed="$RB{words[last]}"
  type -P "$program" >/dev/null || program=$PROGRAM
  response="$("$program" __complete "$RB{words[@]:1}" 2>/dev/null)" || return
  directive="$RB{response##*:}"
  [[ $typed == --*=* ]] && flag="$RB{typed%%=*}="
  COMPREPLY=()
  if (((directive & 4) == 0)); then
    compopt -o filenames 2>/dev/null
    local kind=f
    ((directive & 16)) && kind=d
    while IFS= read -r word; do
      COMPREPLY+=("$word")
    done < <(compgen -$kind -- "$RB{typed#"$flag"}")
    return
  fi
  ((directive & 2)) && compopt -o nospace 2>/dev/null
  [[ $COMP_WORDBREAKS == *=* ]] && breaks+='='
  [[ $COMP_WORDBREAKS == *:* ]] && breaks+=':'
  [[ -n $breaks && $typed == *[$breaks]* ]] && consumed="$RB{typed%"$RB{typed##*[$breaks]}"}"
  while IFS=$'\t' read -r word _; do
    word="$flag$word"
    [[ $word != "$flag" && $word != "$flag":* ]] && COMPREPLY+=("$RB{word#"$consumed"}")
  done <<<"$response"
}
complete -F _$PROGRAM $PROGRAM`,
  ],
  [
    'zsh',
    String.raw`#compdef $PROGRAM
_$PROGRAM() {
  local -a response candidates space
  local program=$RB{(Q)words[1]} directive line word
  (( $+commands[$program] )) || [[ -x $program ]] || program=$PROGRAM
  response=("$RB{(@Q)words[2,CURRENT-1]}" "$RB{(Q)PREFIX}")
  response=("$RB{(@f)$("$program" __complete "$RB{(@)response}" 2>/dev/null)}")
  directive=$RB{response[-1]#:}
  [[ $PREFIX == --*=* ]] && compset -P '--*='
  if (( (directive & 4) == 0 )); then
    if (( directive & 16 )); then _files -/; else _files; fi
    return
  fi
  (( directive & 2 )) && space=(-S '')
  for line in "$RB{(@)response[1,-2]}"; do
    word=$RB{$RB{line%%$'\t'*}//:/\\:}
    [[ $line == *$'\t'* ]] && word+=:$RB{line#*$'\t'}
    [[ -n $word ]] && candidates+=("$word")
  done
  (( $#candidates )) && _describe -V '$PROGRAM' candidates "$RB{(@)space}"
}
if [[ $RB{funcstack[1]} == _$PROGRAM ]]; then
  _$PROGRAM "$@"
else
  compdef _$PROGRAM $PROGRAM
fi`,
  ],
  [
    'fish',
    String.raw`# fish completion for $PROGRAM
function __$PROGRAM_complete
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    set -l program $words[1]
    type -q $program; or set program $PROGRAM
    set -l response ($program __complete $words[2..-1] "$typed" 2>/dev/null)
    set -l directive $response[-1]
    set -l flag (string match -r -- '^--[^=]+=' $typed)
    set -l value (string replace -r -- '^--[^=]+=' '' $typed)
    switch "$directive"
        case ':0'
            __fish_complete_path "$value" | string replace -r '^' -- "$flag"
        case ':16'
            __fish_complete_directories "$value" '' | string replace -r '^' -- "$flag"
        case '*'
            for line in $response[1..-2]
                echo -- "$flag$line"
            end
    end
end
complete -c $PROGRAM -f -a '(__$PROGRAM_complete)'`,
  ],
]);

export function completionScript(shell: string, program: string): string | null {
  const script = SCRIPTS.get(shell);
  return script?.replaceAll('$PROGRAM', program).replaceAll('$RB{', '${') ?? null;
}
