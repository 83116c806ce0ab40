package auditevent_test

// This file finds the events that the gateway's source code writes. It needs no type information, because it follows
// the word "event": whatever is given to a string parameter, variable or field of that name is an audit event.

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gongji/gateway/internal/audit/auditevent"
)

// TestTableHasExactlyTheEventsOfTheSource fails if code writes an event that the table lacks, or one whose name
// cannot be read from the source.
func TestTableHasExactlyTheEventsOfTheSource(t *testing.T) {
	t.Parallel()
	s := readSource(t, "../..", "../../../node", "../../../trust")
	written, known := map[string]bool{}, auditevent.Names()
	for _, file := range s.files {
		for node := range ast.Preorder(file) {
			for _, value := range s.findEvents(node) {
				name, readable := s.evaluate(file, value)
				switch at := s.positions.Position(value.Pos()); {
				case !readable:
					t.Errorf("%s: write the audit event as a literal or a constant, or rename this other kind of event", at)
				case name != "" && !slices.Contains(known, name):
					t.Errorf("%s: add the event %s to auditevent/table.go", at, name)
				}
				written[name] = true
			}
		}
	}
	for _, name := range known {
		if !written[name] {
			t.Errorf("no code was found that writes %s: see the comment of package auditevent", name)
		}
	}
}

// lifeEventTakers are the functions, in lowercase, whose parameter event is not an audit event.
var lifeEventTakers = []string{"causewithevent", "handleinsuranceended"}

type source struct {
	positions *token.FileSet
	files     []*ast.File
	constants map[string]ast.Expr // by package and name
	takers    map[string][]taker  // the functions and function fields with an event parameter, by name
}

// taker describes a function with an event parameter. The package is empty if the function is exported.
type taker struct {
	pkg string
	at  int
}

func readSource(t *testing.T, folders ...string) *source {
	t.Helper()
	s := &source{positions: token.NewFileSet(), constants: map[string]ast.Expr{}, takers: map[string][]taker{}}
	for _, folder := range folders {
		err := filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case slices.Contains([]string{"simtest", "testdata", "wirepb"}, entry.Name()):
				return fs.SkipDir
			case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
				return nil
			}
			file, err := parser.ParseFile(s.positions, path, nil, parser.SkipObjectResolution)
			if err == nil {
				s.addFile(file)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *source) addFile(file *ast.File) {
	s.files = append(s.files, file)
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			s.addTaker(file, n.Name, n.Type)
		case *ast.Field:
			if signature, ok := n.Type.(*ast.FuncType); ok && len(n.Names) == 1 {
				s.addTaker(file, n.Names[0], signature)
			}
		case *ast.ValueSpec:
			for i, value := range n.Values {
				s.constants[file.Name.Name+"."+n.Names[i].Name] = value
			}
		}
	}
}

func (s *source) addTaker(file *ast.File, name *ast.Ident, signature *ast.FuncType) {
	if slices.Contains(lifeEventTakers, strings.ToLower(name.Name)) {
		return
	}
	var f taker
	if !name.IsExported() {
		f.pkg = file.Name.Name
	}
	for _, field := range signature.Params.List {
		for _, parameter := range field.Names {
			if parameter.Name == "event" && lastName(field.Type) == "string" {
				s.takers[name.Name] = append(s.takers[name.Name], f)
			}
			f.at++
		}
	}
}

// findEvents returns the expressions that a node uses as the names of events.
func (s *source) findEvents(node ast.Node) []ast.Expr {
	var values []ast.Expr
	switch n := node.(type) {
	case *ast.CallExpr:
		for _, f := range s.takers[lastName(n.Fun)] {
			// Audit takes a context first in one package only.
			at := f.at
			if lastName(n.Fun) == "Audit" {
				at = slices.IndexFunc(n.Args, func(arg ast.Expr) bool { return !isContext(arg) })
			}
			if at >= 0 && at < len(n.Args) && (f.pkg == "" || f.pkg == s.packageOf(n)) {
				values = append(values, n.Args[at])
			}
		}
	case *ast.AssignStmt:
		for i, target := range n.Lhs {
			if lastName(target) == "event" || lastName(target) == "Event" {
				values = append(values, n.Rhs[min(i, len(n.Rhs)-1)])
			}
		}
	case *ast.CompositeLit:
		if kind := lastName(n.Type); kind == "Line" || kind == "change" {
			for i, element := range n.Elts {
				if field, keyed := element.(*ast.KeyValueExpr); keyed && strings.EqualFold(lastName(field.Key), "event") {
					values = append(values, field.Value)
				} else if !keyed && i == 0 && kind == "change" {
					values = append(values, element)
				}
			}
		}
	}
	return slices.Compact(values)
}

func (s *source) packageOf(node ast.Node) string {
	return filepath.Base(filepath.Dir(s.positions.Position(node.Pos()).Filename))
}

func isContext(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	return lastName(e) == "ctx" || ok && lastName(call.Fun) == "Context"
}

// evaluate returns the name that an expression stands for, and whether it can be read. The name is empty if the
// expression only passes on an event.
func (s *source) evaluate(file *ast.File, e ast.Expr) (string, bool) {
	if strings.EqualFold(lastName(e), "event") {
		return "", true
	}
	switch n := e.(type) {
	case *ast.Ident:
		e = s.constants[file.Name.Name+"."+n.Name]
	case *ast.SelectorExpr:
		e = s.constants[lastName(n.X)+"."+n.Sel.Name]
	}
	literal, ok := e.(*ast.BasicLit)
	if !ok {
		return "", false
	}
	name, err := strconv.Unquote(literal.Value)
	return name, err == nil
}

// lastName returns the name in x and in y.x, and nothing for other expressions.
func lastName(e ast.Expr) string {
	switch n := e.(type) {
	case *ast.Ident:
		return n.Name
	case *ast.SelectorExpr:
		return n.Sel.Name
	}
	return ""
}
