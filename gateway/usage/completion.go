package usage

// This file prints completion for bash and zsh. Both share one function that knows the words.

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

type completion struct {
	Shell string `arg:"" enum:"bash,zsh" help:"The shell: bash or zsh."`
}

// offerScript takes the words after the program's name, the unfinished one last, and sets offer. Where it offers
// nothing the shell completes names of files. bash hands "=" in as a word of its own.
const offerScript = `_%[1]s_offer() {
  local at=%[1]s flag= commands values flags valued
  while :; do
    commands= values= flags= valued=
    case "$at$flag" in
%[2]s    esac
    [ $# -gt 1 ] || break
    if [ -n "$flag" ]; then [ "$1" = "=" ] || flag=
    elif [[ " $valued " == *" $1 "* ]]; then flag=" $1"
    elif [[ " $commands " == *" $1 "* ]]; then at="$at $1"
    fi
    shift
  done
  case "$1" in -*) offer=$flags ;; *) offer="$commands $values" ;; esac
}
`

const bashScript = offerScript + `_%[1]s() {
  local offer
  _%[1]s_offer "${COMP_WORDS[@]:1:COMP_CWORD}"
  mapfile -t COMPREPLY < <(compgen -W "$offer" -- "${COMP_WORDS[COMP_CWORD]#=}")
}
complete -o default -F _%[1]s %[1]s
`

const zshScript = "#compdef %[1]s\n" + offerScript + `_%[1]s() {
  local offer
  _%[1]s_offer "${(@)words[2,CURRENT]}"
  compadd -- ${=offer} || { compset -P '--*='; _files; }
}
if [ "$funcstack[1]" = _%[1]s ]; then _%[1]s; else compdef _%[1]s %[1]s; fi
`

// Run prints the script.
func (c *completion) Run(k *kong.Context) error {
	var cases strings.Builder
	for _, n := range listCommands(k.Model.Node) {
		writeCases(&cases, n)
	}
	script := bashScript
	if c.Shell == "zsh" {
		script = zshScript
	}
	_, err := fmt.Fprintf(k.Stdout, script, k.Model.Name, cases.String())
	return err
}

// writeCases writes what may follow a command, and what may follow each of its flags that has a choice of values.
func writeCases(b *strings.Builder, n *kong.Node) {
	path := joinPath(n, " ")
	var commands, values, flags, valued []string
	for _, child := range listChildren(n) {
		commands = append(commands, child.Name)
	}
	if len(n.Positional) > 0 && n.Positional[0].Enum != "" {
		values = n.Positional[0].EnumSlice()
	}
	if n.DefaultCmd != nil {
		n = n.DefaultCmd
	}
	for _, f := range slices.Concat(n.AllFlags(true)...) {
		flags = append(flags, listNames(f)...)
		if !f.IsBool() && !f.IsCounter() {
			valued = append(valued, "--"+f.Name)
		}
		if f.Enum != "" {
			fmt.Fprintf(b, "      '%s --%s') values='%s' ;;\n", path, f.Name, strings.Join(f.EnumSlice(), " "))
		}
	}
	fmt.Fprintf(b, "      '%s') commands='%s' values='%s' flags='%s' valued='%s' ;;\n", path,
		strings.Join(commands, " "), strings.Join(values, " "), strings.Join(flags, " "), strings.Join(valued, " "))
}
