// Command sbom prints a CycloneDX software bill of materials for Go programs, from their build information.
// It also writes the license texts and notices of everything that they contain to the file NOTICES.
// deploy/build runs it in the repository, where the go command can find the license of each module.
//
//	sbom NOTICES VERSION PROGRAM…
package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// document has no serial number or time, so that the same programs always produce the same file.
type document struct {
	Format   string `json:"bomFormat"`   //nolint:tagliatelle // CycloneDX's name
	Spec     string `json:"specVersion"` //nolint:tagliatelle // CycloneDX's name
	Version  int    `json:"version"`
	Metadata struct {
		Component component `json:"component"`
	} `json:"metadata"`
	Components   []component  `json:"components"`
	Dependencies []dependency `json:"dependencies"`
}

type component struct {
	Type       string     `json:"type"`
	Ref        string     `json:"bom-ref"` //nolint:tagliatelle // CycloneDX's name
	Name       string     `json:"name"`
	Version    string     `json:"version"`
	URL        string     `json:"purl,omitempty"`
	Hashes     []hash     `json:"hashes,omitempty"`
	Licenses   []license  `json:"licenses"`
	Properties []property `json:"properties,omitempty"`

	dir string // a module's source code, which addLicenses finds
}

// standardLibrary is the name of Go's own component.
const standardLibrary = "stdlib"

// localZstd replaces a C library in builds with cgo. It is the gateway's own code, so it is no component.
const localZstd = "./consensus/raftlog/internal/gozstd"

type hash struct {
	Algorithm string `json:"alg"`
	Content   string `json:"content"`
}

type license struct {
	Expression string `json:"expression"`
}

type property struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

type dependency struct {
	Ref       string   `json:"ref"`
	DependsOn []string `json:"dependsOn"` //nolint:tagliatelle // CycloneDX's name
}

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "sbom:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) < 3 {
		return errors.New("usage: sbom NOTICES VERSION PROGRAM…")
	}
	notices, version, goCommand := args[0], args[1], cmp.Or(os.Getenv("GO"), "go")
	doc := document{Format: "CycloneDX", Spec: "1.5", Version: 1}
	doc.Metadata.Component = newApplication("gongji-gateway", version)
	product := dependency{Ref: doc.Metadata.Component.Ref}
	libraries := map[string]component{}
	for _, path := range args[2:] {
		program, linked, err := readProgram(path, version)
		if err != nil {
			return err
		}
		maps.Copy(libraries, linked)
		product.DependsOn = append(product.DependsOn, program.Ref)
		doc.Components = append(doc.Components, program)
		doc.Dependencies = append(doc.Dependencies, dependency{program.Ref, slices.Sorted(maps.Keys(linked))})
	}
	doc.Dependencies = append(doc.Dependencies, product)
	for _, ref := range slices.Sorted(maps.Keys(libraries)) {
		doc.Components = append(doc.Components, libraries[ref])
	}
	if err := addLicenses(ctx, goCommand, doc.Components); err != nil {
		return err
	}
	if err := writeNotices(ctx, goCommand, notices, doc.Components); err != nil {
		return err
	}
	out := json.NewEncoder(os.Stdout)
	out.SetIndent("", "  ")
	return out.Encode(doc)
}

func newApplication(name, version string) component {
	return component{Type: "application", Ref: name, Name: name, Version: version, Licenses: []license{{"Apache-2.0"}}}
}

func newLibrary(name, version string) component {
	url := "pkg:golang/" + name + "@" + strings.ReplaceAll(version, "+", "%2B")
	return component{Type: "library", Ref: url, URL: url, Name: name, Version: version}
}

// readProgram describes a program and the libraries that it links. The libraries are indexed by reference.
func readProgram(path, version string) (component, map[string]component, error) {
	program := newApplication(filepath.Base(path), version)
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return program, nil, err
	}
	content, err := os.ReadFile(path) //nolint:gosec // the caller names the programs
	if err != nil {
		return program, nil, err
	}
	digest := sha256.Sum256(content)
	program.Hashes = []hash{{"SHA-256", hex.EncodeToString(digest[:])}}
	for _, s := range info.Settings {
		program.Properties = append(program.Properties, property{"go:build:" + s.Key, s.Value})
	}
	standard := newLibrary(standardLibrary, strings.TrimPrefix(info.GoVersion, "go"))
	standard.Licenses = []license{{"BSD-3-Clause"}}
	linked := map[string]component{standard.Ref: standard}
	for _, module := range info.Deps {
		if module.Replace != nil && module.Replace.Path == localZstd {
			continue
		}
		// The checksum in go.sum is a SHA-256 hash over the list of the module's files and their hashes.
		sum, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(module.Sum, "h1:"))
		if err != nil || len(sum) != sha256.Size || module.Replace != nil {
			return program, nil, fmt.Errorf("%s has no checksum: build without vendoring or replacing it", module.Path)
		}
		library := newLibrary(module.Path, module.Version)
		library.Hashes = []hash{{"SHA-256", hex.EncodeToString(sum)}}
		linked[library.Ref] = library
	}
	return program, linked, nil
}
