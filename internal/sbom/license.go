package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	licenseFile = regexp.MustCompile(`(?i)licen[sc]e|^copying`)
	notLetters  = regexp.MustCompile(`[^a-z0-9]+`)
)

// addLicenses finds the license of each component that has none, in the module's source code.
func addLicenses(ctx context.Context, goCommand string, components []component) error {
	args := []string{"list", "-m", "-f={{.Dir}}"}
	var modules []*component
	for i, c := range components {
		if c.Licenses == nil {
			args, modules = append(args, c.Name), append(modules, &components[i])
		}
	}
	list := exec.CommandContext(ctx, goCommand, args...) //nolint:gosec // our own modules
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("find the modules: %w", err)
	}
	dirs := strings.Split(strings.TrimSpace(string(out)), "\n")
	if len(dirs) != len(modules) {
		return fmt.Errorf("found %d folders for %d modules: run go mod download", len(dirs), len(modules))
	}
	for i, c := range modules {
		expression, err := readLicenses(dirs[i])
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		c.Licenses, c.dir = []license{{expression}}, dirs[i]
	}
	return nil
}

// readLicenses returns an SPDX expression for the license files in a module's top folder.
func readLicenses(dir string) (string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	var found []string
	for _, entry := range entries {
		if entry.IsDir() || !licenseFile.MatchString(entry.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, entry.Name())) //nolint:gosec // a folder of the module cache
		if err != nil {
			return "", err
		}
		found = append(found, recognizeLicenses(string(text))...)
	}
	if len(found) == 0 {
		return "", fmt.Errorf("no known license in %s: review the license, and add it to recognizeLicenses", dir)
	}
	slices.Sort(found)
	return strings.Join(slices.Compact(found), " AND "), nil
}

// recognizeLicenses names the licenses in a text. Some modules put several in one file.
func recognizeLicenses(text string) []string {
	words := notLetters.ReplaceAllString(strings.ToLower(text), " ")
	var found []string
	for phrase, id := range map[string]string{
		"apache license version 2 0":                  "Apache-2.0",
		"mozilla public license version 2 0":          "MPL-2.0",
		"permission is hereby granted free of charge": "MIT",
	} {
		if strings.Contains(words, phrase) {
			found = append(found, id)
		}
	}
	switch {
	case !strings.Contains(words, "redistribution and use in source and binary forms"):
	case strings.Contains(words, "endorse or promote"):
		found = append(found, "BSD-3-Clause")
	default:
		found = append(found, "BSD-2-Clause")
	}
	return found
}
