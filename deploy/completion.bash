# Bash completion for nokv, nokv-config and nokv-redis. It reads the commands and flags from --help,
# so it always fits the installed programs. Without the Debian package, source this file.

# Prints the names of the flags and subcommands of a command, one on each line.
_nokv_names() {
  "$@" --help 2>/dev/null |
    sed -nE '/^Example/q; /^Positionals:/,/^$/d; s/^  ([a-z0-9-]+(, ?[a-z0-9-]+)*).*/\1/p' | tr -s ', ' '\n'
}

_nokv() {
  local command=("${1/#\~\//$HOME/}") names word
  names=$(_nokv_names "${command[@]}")
  # Only subcommands are passed on, so the command that is being typed can never run.
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $word != -* && $'\n'$names$'\n' == *$'\n'"$word"$'\n'* ]] || break
    command+=("$word")
    names=$(_nokv_names "${command[@]}")
  done
  [[ $2 == -* ]] || names=$(sed '/^-/d' <<<"$names")
  mapfile -t COMPREPLY < <(compgen -W "$names" -- "$2")
}

# Bash completes file names where no name fits.
complete -o default -F _nokv nokv nokv-config nokv-redis
