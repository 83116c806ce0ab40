package main

// This file type-checks the source of a gateway. Only the libraries are compiled, and the build cache has them already.

import (
	"context"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// source is the type-checked code of a node.
type source struct {
	types.Info

	files     *token.FileSet
	libraries types.Importer
	packages  map[string]*types.Package
	bodies    map[types.Object]*ast.FuncDecl
	values    map[types.Object]ast.Expr // of the variables that are declared with one
}

// listPackages returns the words that "go list" prints for each package.
func listPackages(dir string, args ...string) ([][]string, error) {
	//nolint:gosec // the folders that .ci/released names
	list := exec.CommandContext(context.Background(), "go",
		append([]string{"list", "-C", dir, "-buildvcs=false"}, args...)...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	var lines [][]string
	for line := range strings.Lines(string(out)) {
		lines = append(lines, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return lines, err
}

// loadSource checks package gateway/node and all packages of the module that it needs.
func loadSource(dir string) (*source, error) {
	all, err := listPackages(dir, "-deps", "-f", "{{.ImportPath}}\t{{.Dir}}\t{{join .GoFiles \"\\t\"}}", "./gateway/node")
	if err != nil {
		return nil, err
	}
	var own [][]string
	args := []string{"-export", "-f", "{{.ImportPath}}\t{{.Export}}"}
	for _, p := range all {
		if strings.HasPrefix(p[0], "gongji/") {
			own = append(own, p)
		} else if !strings.HasPrefix(p[0], "vendor/") {
			args = append(args, p[0])
		}
	}
	libraries, err := listPackages(dir, args...)
	if err != nil {
		return nil, err
	}
	s := newSource(libraries)
	for _, p := range own { // each follows those that it imports
		if err = s.checkPackage(p[0], p[1], p[2:]); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func newSource(libraries [][]string) *source {
	files, exports := token.NewFileSet(), map[string]string{}
	for _, p := range libraries {
		exports[p[0]] = p[1]
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	return &source{
		Info: types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{},
			Uses: map[*ast.Ident]types.Object{},
		},
		files: files, libraries: importer.ForCompiler(files, "gc", open), packages: map[string]*types.Package{},
		bodies: map[types.Object]*ast.FuncDecl{}, values: map[types.Object]ast.Expr{},
	}
}

// Import implements types.Importer.
func (s *source) Import(path string) (*types.Package, error) {
	if p := s.packages[path]; p != nil {
		return p, nil
	}
	return s.libraries.Import(path)
}

func (s *source) checkPackage(path, dir string, names []string) error {
	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(s.files, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	p, err := (&types.Config{Importer: s}).Check(path, s.files, files, &s.Info)
	if err != nil {
		return fmt.Errorf("package %s: %w", path, err)
	}
	s.packages[path] = p
	for _, file := range files {
		for n := range ast.Preorder(file) {
			s.noteDeclaration(n)
		}
	}
	return nil
}

func (s *source) noteDeclaration(n ast.Node) {
	switch n := n.(type) {
	case *ast.FuncDecl:
		if n.Body != nil {
			s.bodies[s.Defs[n.Name]] = n
		}
	case *ast.AssignStmt:
		for i, left := range n.Lhs {
			if name, ok := left.(*ast.Ident); ok && s.Defs[name] != nil && i < len(n.Rhs) {
				s.values[s.Defs[name]] = n.Rhs[i]
			}
		}
	}
}

// findFunction returns the function or method that an expression names, or nil.
func (s *source) findFunction(e ast.Expr) *types.Func {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		e = selector.Sel
	}
	name, _ := e.(*ast.Ident)
	if f, ok := s.Uses[name].(*types.Func); ok {
		return f.Origin()
	}
	return nil
}
