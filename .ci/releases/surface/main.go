// Command surface checks that the tree still has the admin API and the configuration keys of earlier releases.
//
//	surface EXCUSED TREE RELEASE...
//	surface TREE
//
// TREE is a folder with source code. The first form prints what the tree has lost, except for the findings that are
// lines of the file EXCUSED. The second form prints the facts of the tree. Each RELEASE is a folder whose file
// surface.txt has that output for a release, so that no release needs to be compiled.
//
// All facts come from the type-checked source (source.go). routes.go finds the routes and their documents, fields.go
// lists the fields of a document or of the configuration, and compare.go compares two sets of facts.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string, out io.Writer) error {
	if len(args) == 1 {
		return printFacts(args[0], out)
	}
	if len(args) < 3 {
		return errors.New("usage: surface EXCUSED TREE RELEASE..., or surface TREE")
	}
	excused, err := os.ReadFile(args[0]) //nolint:gosec // the file that .ci/released names
	if err != nil {
		return err
	}
	tree, err := readFacts(args[1])
	if err != nil {
		return err
	}
	var broken []error
	for _, dir := range args[2:] {
		release, err := readStoredFacts(dir)
		if err != nil {
			return err
		}
		for _, loss := range findLosses(release, tree, strings.Split(string(excused), "\n")) {
			broken = append(broken, fmt.Errorf("release %s: %s", filepath.Base(dir), loss))
		}
	}
	return errors.Join(broken...)
}

func printFacts(dir string, out io.Writer) error {
	all, err := readFacts(dir)
	if err != nil {
		return err
	}
	var lines []string
	for f, kinds := range all {
		for _, kind := range kinds {
			lines = append(lines, fmt.Sprintf("%s|%s|%s|%s\n", f.owner, f.part, f.path, kind))
		}
	}
	slices.Sort(lines)
	_, err = io.WriteString(out, strings.Join(lines, ""))
	return err
}

// readStoredFacts reads what printFacts has written for a release.
func readStoredFacts(dir string) (facts, error) {
	text, err := os.ReadFile(filepath.Join(dir, "surface.txt")) //nolint:gosec // the folders that .ci/released names
	if err != nil {
		return nil, err
	}
	const columns = 4
	all := facts{}
	for line := range strings.Lines(string(text)) {
		words := strings.Split(strings.TrimSuffix(line, "\n"), "|")
		if len(words) != columns {
			return nil, fmt.Errorf("surface.txt of %s has the invalid line %q: run .ci/releases/describe", dir, line)
		}
		all.add(fact{owner: words[0], part: words[1], path: words[2]}, words[3])
	}
	return all, checkParts(all, dir)
}

// readFacts returns the facts of the source in a folder.
func readFacts(dir string) (facts, error) {
	s, err := loadSource(dir)
	if err != nil {
		return nil, fmt.Errorf("failed to load %s: %w", dir, err)
	}
	all := s.findFacts()
	return all, checkParts(all, dir)
}

// checkParts fails if a part has no fact, because an empty release would let every tree pass.
func checkParts(all facts, dir string) error {
	for _, part := range []string{partRoute, partQuery, partRequest, partResponse, partKey} {
		if !all.hasPart(part) {
			return fmt.Errorf("found no %s in %s: adapt .ci/releases/surface to the code", part, dir)
		}
	}
	return nil
}
