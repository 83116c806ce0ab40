// Package usage provides a program's help, examples, suggestions for mistyped commands, version, manual pages,
// reference page and shell completion. All of them are generated from the model that parses the command line, so they
// cannot disagree with it.
package usage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"gongji/gateway/version"
)

// Commands is embedded in the command line of a program.
type Commands struct {
	Version    versionFlag `help:"Print the version."`
	Completion completion  `cmd:"" advanced:"" help:"Print the completion script for bash or zsh."`
	Manual     manual      `cmd:"" advanced:"" help:"Write the manual pages into a folder."`
}

type versionFlag bool

// BeforeReset prints the version and ends the program as --help does, before any required flag is missed.
func (versionFlag) BeforeReset(k *kong.Kong) error {
	if err := printVersion(k); err != nil {
		return err
	}
	k.Exit(0)
	return nil
}

func printVersion(k *kong.Kong) error {
	_, err := fmt.Fprintln(k.Stdout, k.Model.Name, version.String())
	return err
}

// listChildren returns the commands right below n that are not hidden.
func listChildren(n *kong.Node) []*kong.Node {
	var shown []*kong.Node
	for _, child := range n.Children {
		if !child.Hidden {
			shown = append(shown, child)
		}
	}
	return shown
}

// listCommon returns the commands right below n that the help lists.
func listCommon(n *kong.Node) []*kong.Node {
	return slices.DeleteFunc(listChildren(n), func(child *kong.Node) bool { return child.Tag.Has(advancedKey) })
}

// listCommands returns n and all commands below it that are not hidden.
func listCommands(n *kong.Node) []*kong.Node {
	all := []*kong.Node{n}
	for _, child := range listChildren(n) {
		all = append(all, listCommands(child)...)
	}
	return all
}

// joinPath returns the words that lead to a command. kong's own path has aliases in it.
func joinPath(n *kong.Node, separator string) string {
	if n.Parent == nil {
		return n.Name
	}
	return joinPath(n.Parent, separator) + separator + n.Name
}

// listNames returns the long names of a flag: its own, and the one that turns it off.
func listNames(f *kong.Flag) []string {
	switch f.Tag.Negatable {
	case "":
		return []string{"--" + f.Name}
	case "_": // kong's mark for the usual prefix
		return []string{"--" + f.Name, "--no-" + f.Name}
	}
	return []string{"--" + f.Name, "--" + f.Tag.Negatable}
}

// formatNames returns a flag as the help shows it, followed by its negated form if it has one.
func formatNames(f *kong.Flag) string {
	return strings.Join(append([]string{f.String()}, listNames(f)[1:]...), ", ")
}
