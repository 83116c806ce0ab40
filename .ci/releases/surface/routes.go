package main

// This file finds the admin routes and the configuration.

import (
	"go/ast"
	"go/constant"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

var (
	routePattern = regexp.MustCompile(`^([A-Z]+ )?/\S*$`)
	wildcard     = regexp.MustCompile(`\{\w+\}`) // No client sees its name.
)

// route is a literal or a call that has a constant pattern and a function. Its other elements may change freely.
type route struct {
	pattern  string
	handlers []ast.Expr
	in       types.Object // the function that lists it
}

// findFacts returns the admin routes with their fields, and the configuration keys.
func (s *source) findFacts() facts {
	all := facts{}
	if p := s.packages["gongji/gateway/config"]; p != nil {
		keys := fieldLister{all: all, owner: configuration, part: partKey, tag: "yaml"}
		keys.addType("", p.Scope().Lookup("Config").Type())
	}
	routes := s.findAdminRoutes()
	newWalk := func(owner string) *walk {
		w := &walk{source: s, all: all, owner: owner, seen: map[types.Object]bool{}}
		for _, r := range routes {
			w.seen[r.in] = true // A handler that repeats another call does not get the documents of all routes.
		}
		return w
	}
	guard := newWalk(everyRoute) // It rejects calls, stores approval requests and applies changes.
	server := findServer(routes)
	for f, declaration := range s.bodies {
		if f.Pkg() == server && s.makesServeMux(declaration) {
			guard.visitFunction(f)
		}
	}
	for _, r := range routes {
		owner := wildcard.ReplaceAllString(r.pattern, "{}")
		all.add(fact{owner: owner, part: partRoute}, partRoute)
		w := newWalk(owner)
		for _, handler := range r.handlers {
			w.visitCode(handler, scope{pkg: r.in.Pkg()})
		}
		w.visitCases(guard.cases)
	}
	return all
}

// findServer returns the package with the most routes. The setup has a few of its own, which have no guard.
func findServer(routes []route) *types.Package {
	var server *types.Package
	counts := map[*types.Package]int{}
	for _, r := range routes {
		if counts[r.in.Pkg()]++; counts[r.in.Pkg()] > counts[server] {
			server = r.in.Pkg()
		}
	}
	return server
}

func (s *source) makesServeMux(declaration *ast.FuncDecl) bool {
	for n := range ast.Preorder(declaration) {
		if name, ok := n.(*ast.Ident); ok && name.Name == "NewServeMux" {
			return true
		}
	}
	return false
}

// findAdminRoutes returns all routes of the packages that have some below /admin/.
func (s *source) findAdminRoutes() []route {
	var routes []route
	admin := map[*types.Package]bool{}
	for f, declaration := range s.bodies {
		for n := range ast.Preorder(declaration) {
			if r := s.parseRoute(n); r.pattern != "" && len(r.handlers) > 0 {
				r.in = f
				routes = append(routes, r)
				admin[f.Pkg()] = admin[f.Pkg()] || strings.Contains(r.pattern, " /admin/")
			}
		}
	}
	return slices.DeleteFunc(routes, func(r route) bool { return !admin[r.in.Pkg()] })
}

func (s *source) parseRoute(n ast.Node) route {
	var elements []ast.Expr
	switch n := n.(type) {
	case *ast.CompositeLit:
		elements = n.Elts
	case *ast.CallExpr:
		if len(n.Args) > 0 && strings.Contains(s.readConstant(n.Args[0]), " ") { // A path alone is no sign of a route.
			elements = n.Args
		}
	}
	var r route
	for _, e := range elements {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			e = pair.Value
		}
		if text := s.readConstant(e); routePattern.MatchString(text) {
			r.pattern = text
		} else if isFunction(s.TypeOf(e)) {
			r.handlers = append(r.handlers, e)
		}
	}
	return r
}

// readConstant returns the value of a constant string, or "".
func (s *source) readConstant(e ast.Expr) string {
	if v := s.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	return ""
}
