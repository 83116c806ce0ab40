// Package rulebook reads, writes, compares and explains the rules files that a region's staff maintain. Each YAML
// file contains one version of one region's rules and its effective date.
//
// Read is strict and reports all problems together, each with its line, field and reason in English and Chinese.
// Examples are an unknown key, a duplicate key, a value without a source, and an amount without quotes (money is
// never a floating-point number, R-22). Read returns a policy.Rules that the ledger accepts unchanged.
// rules.schema.json gives editors the same constraints, as far as a schema can express them. Tests check that the two
// agree.
//
// Write formats rules as a file, and Diff compares two versions. Explain describes why a hold received its amount,
// using only the facts that were recorded with the decision. LoadBuiltIn returns the embedded rules of the pilot
// regions and a national default.
package rulebook

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"

	"gongji/gateway/internal/domain/policy"
	"gongji/internal/bilingual"
)

// ErrDocument: the document is not one of rules. The error is a *ProblemsError, which lists what is wrong.
var ErrDocument = errors.New("rulebook: invalid rules file")

// National is the region code of the national default: a document to begin from, in force nowhere.
const National = "100000"

// DocumentMax is how large a document may be, in bytes.
const DocumentMax = policy.RulesBytesMax

// problemsMax bounds the list of problems; nobody reads more at once.
const problemsMax = 100

// Problem is one thing that is wrong with a document.
type Problem struct {
	Line     int    // from 1; 0 where no line is to blame
	Field    string // "visit_limits.outpatient", "institutions[2].code"; "" for the whole
	Reason   string
	ReasonZH string
}

// String is one line with both languages.
func (p Problem) String() string {
	field := cmp.Or(p.Field, "document")
	return fmt.Sprintf("line %d: %s: %s / 第%d行：%s", p.Line, field, p.Reason, p.Line, p.ReasonZH)
}

// ProblemsError is everything that is wrong with a document, in the order of its lines.
type ProblemsError struct{ Problems []Problem }

// Error lists the problems, a line each.
func (e *ProblemsError) Error() string {
	lines := make([]string, 0, len(e.Problems)+1)
	lines = append(lines, ErrDocument.Error())
	for _, p := range e.Problems {
		lines = append(lines, "  "+p.String())
	}
	return strings.Join(lines, "\n")
}

// Describe lists the problems in each language.
func (e *ProblemsError) Describe() bilingual.Text {
	text := bilingual.Text{EN: ErrDocument.Error(), ZH: ErrDocument.Error()}
	for _, p := range e.Problems {
		reason := bilingual.Text{EN: p.Reason, ZH: p.ReasonZH}
		line := bilingual.Format("\n  line %d: %s: %s", "\n  第%d行：%s：%s", p.Line, cmp.Or(p.Field, "document"), reason)
		text = bilingual.Concat(text, line)
	}
	return text
}

// Unwrap makes it an ErrDocument.
func (e *ProblemsError) Unwrap() error { return ErrDocument }

//go:embed regions/*.yaml
var regions embed.FS

//go:embed rules.schema.json
var schema []byte

// Schema is the JSON Schema of a document (draft 2020-12). The slice is the caller's.
func Schema() []byte { return slices.Clone(schema) }

// Regions are the regions with a built-in document, the national default not among them.
func Regions() []string {
	entries, err := fs.ReadDir(regions, "regions")
	if err != nil {
		return nil // an embedded folder can be read; without it there are none
	}
	var out []string
	for _, e := range entries {
		if code := strings.TrimSuffix(e.Name(), ".yaml"); code != National {
			out = append(out, code)
		}
	}
	return out
}

// Document is the built-in document of a region, or of National; policy.ErrNoRules for another.
func Document(region string) ([]byte, error) {
	data, err := fs.ReadFile(regions, "regions/"+region+".yaml")
	if err != nil {
		return nil, fmt.Errorf("rulebook: region %q has no built-in rules file: %w", region, policy.ErrNoRules)
	}
	return data, nil
}

// ReadFile reads a document from a file. Errors: those of Read and of the file system.
func ReadFile(path string) (policy.Rules, error) { return readFile(path, true) }

// ReadEarlierFile is ReadFile, but accepts a premium without its year and stray punctuation, as earlier releases did.
func ReadEarlierFile(path string) (policy.Rules, error) { return readFile(path, false) }

func readFile(path string, isNew bool) (policy.Rules, error) {
	f, err := os.Open(path)
	if err != nil {
		return policy.Rules{}, fmt.Errorf("rulebook: %w", err)
	}
	data, err := io.ReadAll(io.LimitReader(f, DocumentMax+1))
	if err = errors.Join(err, f.Close()); err != nil {
		return policy.Rules{}, fmt.Errorf("rulebook: %w", err)
	}
	return read(data, isNew)
}

// LoadBuiltIn reads the built-in document of a region, or of National; policy.ErrNoRules for another.
func LoadBuiltIn(region string) (policy.Rules, error) {
	data, err := Document(region)
	if err != nil {
		return policy.Rules{}, err
	}
	return Read(data)
}

// IsSample reports whether rules are a built-in document or an unfinished copy of one: they list one of its invented
// institutions.
func IsSample(r policy.Rules) bool {
	invented := inventedNames()
	return slices.ContainsFunc(r.Institutions, func(i policy.Institution) bool { return invented[i.Name] })
}

// inventedNames is the table of the institutions in the built-in documents.
//
//nolint:gochecknoglobals // it never changes, and the console reads it every second
var inventedNames = sync.OnceValue(func() map[string]bool {
	names := map[string]bool{}
	for _, region := range append(Regions(), National) {
		sample, _ := LoadBuiltIn(region) // the tests read every built-in document
		for _, i := range sample.Institutions {
			names[i.Name] = true
		}
	}
	return names
})
