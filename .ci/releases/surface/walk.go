package main

// This file follows the handlers of a route to their query parameters, and to the values that they encode or decode as
// JSON.

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// walk collects the documents of one route. It follows every function of the same package that the code names, and
// those of other packages that are given a stream.
type walk struct {
	*source

	all   facts
	owner string
	seen  map[types.Object]bool // the functions, variables and types that the code has named
	cases []typeCase
}

// scope is where code stands.
type scope struct {
	pkg        *types.Package
	returnsAny bool // The function's first result is a response.
}

// typeCase is a case of a type switch. One switch chooses the responses to all commands, so a case belongs only to the
// routes that name its type.
type typeCase struct {
	*ast.CaseClause

	in scope
}

func newScope(pkg *types.Package, function types.Type) scope {
	f, ok := function.(*types.Signature)
	return scope{pkg, ok && f.Results().Len() > 0 && isAny(f.Results().At(0).Type())}
}

func (w *walk) visitFunction(f types.Object) {
	if declaration := w.bodies[f]; declaration != nil && !w.seen[f] {
		w.seen[f] = true
		w.visitCode(declaration.Body, newScope(f.Pkg(), f.Type()))
	}
}

func (w *walk) visitCode(code ast.Node, in scope) {
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			w.visitCode(n.Body, newScope(in.pkg, w.TypeOf(n)))
			return false
		case *ast.CaseClause:
			if len(n.List) > 0 && w.Types[n.List[0]].IsType() {
				w.cases = append(w.cases, typeCase{n, in})
				return false
			}
		case *ast.Ident:
			w.visitName(n, in)
		case *ast.CallExpr:
			w.visitCall(n)
		case *ast.CompositeLit:
			w.visitRefusal(n)
		case ast.Stmt:
			w.visitResult(n, in)
		}
		return true
	})
}

// visitCases visits those of the route's and the guard's cases whose types the route has named.
func (w *walk) visitCases(ofGuard []typeCase) {
	isNamed := func(e ast.Expr) bool {
		t := w.TypeOf(e)
		if pointer, ok := t.(*types.Pointer); ok {
			t = pointer.Elem()
		}
		named, ok := t.(*types.Named)
		return ok && w.seen[named.Obj()]
	}
	all := slices.Concat(w.cases, ofGuard)
	for _, c := range slices.DeleteFunc(all, func(c typeCase) bool { return !slices.ContainsFunc(c.List, isNamed) }) {
		w.visitCode(&ast.BlockStmt{List: c.Body}, c.in)
	}
}

func (w *walk) visitName(name *ast.Ident, in scope) {
	if f := w.findFunction(name); f != nil {
		if f.Pkg() == in.pkg {
			w.visitFunction(f)
		}
	} else if v := w.Uses[name]; !w.seen[v] {
		if w.seen[v] = true; w.values[v] != nil && isFunction(v.Type()) {
			w.visitCode(w.values[v], in)
		}
	}
}

// visitResult finds the responses that a function returns, or keeps in a variable of the type any.
func (w *walk) visitResult(statement ast.Stmt, in scope) {
	if r, ok := statement.(*ast.ReturnStmt); ok && in.returnsAny && len(r.Results) > 0 {
		w.addDocument(partResponse, r.Results[0])
	}
	if a, ok := statement.(*ast.AssignStmt); ok && in.returnsAny && a.Tok == token.ASSIGN {
		if t := w.TypeOf(a.Lhs[0]); t != nil && isAny(t) {
			w.addDocument(partResponse, a.Rhs[0])
		}
	}
}

// visitBytes follows the bytes of a response back to the calls of json.Marshal that have made them.
func (w *walk) visitBytes(code ast.Node, followed map[types.Object]bool) {
	for n := range ast.Preorder(code) {
		if call, ok := n.(*ast.CallExpr); ok {
			if f := w.findFunction(call.Fun); f != nil && strings.HasPrefix(f.FullName(), "encoding/json.Marshal") {
				w.addDocument(partResponse, call.Args[0])
			}
		}
		name, _ := n.(*ast.Ident)
		if v := w.Uses[name]; v != nil && !followed[v] && givesBytes(v.Type()) {
			if followed[v] = true; w.bodies[v] != nil {
				w.visitBytes(w.bodies[v], followed)
			} else if w.values[v] != nil {
				w.visitBytes(w.values[v], followed)
			}
		}
	}
}

// visitCall takes the arguments of the type any for documents, if the function is a JSON codec or is given a stream.
// An argument &x is decoded into, and any other is encoded.
func (w *walk) visitCall(call *ast.CallExpr) {
	f := w.findFunction(call.Fun)
	if f == nil {
		return
	}
	switch f.FullName() {
	case "(net/http.ResponseWriter).Write":
		w.visitBytes(call.Args[0], map[types.Object]bool{})
	case "(net/url.Values).Get", "(net/url.Values).Has":
		w.all.add(fact{owner: w.owner, part: partQuery, path: w.readConstant(call.Args[0])}, "string")
	}
	streams := slices.ContainsFunc(call.Args, func(e ast.Expr) bool { return isStream(w.TypeOf(e)) })
	if streams {
		w.visitFunction(f)
	}
	codec := strings.HasPrefix(f.FullName(), "(*encoding/json.")
	if !codec && (!streams || w.bodies[f] == nil) {
		return
	}
	for i, arg := range call.Args {
		if parameters := f.Signature().Params(); i >= parameters.Len() || !isAny(parameters.At(i).Type()) {
			continue
		}
		if address, ok := arg.(*ast.UnaryExpr); ok && address.Op == token.AND && f.Name() != "Encode" {
			w.addDocument(partRequest, arg)
		} else {
			w.addDocument(partResponse, arg)
		}
	}
}

// visitRefusal finds the document in an error that consists of one.
func (w *walk) visitRefusal(literal *ast.CompositeLit) {
	t := w.TypeOf(literal)
	fields, ok := t.Underlying().(*types.Struct)
	if !ok || len(literal.Elts) != 1 || !isAny(fields.Field(0).Type()) || !hasMethod(t, "Error") {
		return
	}
	e := literal.Elts[0]
	if pair, ok := e.(*ast.KeyValueExpr); ok {
		e = pair.Value
	}
	w.addDocument(partResponse, e)
}

func (w *walk) addDocument(part string, e ast.Expr) {
	l := fieldLister{all: w.all, owner: w.owner, part: part, tag: "json"}
	t := w.TypeOf(e)
	if results, ok := t.(*types.Tuple); ok {
		t = results.At(0).Type()
	}
	if strings.HasSuffix(t.String(), "/client.Problem") {
		l.owner = everyRoute // Otherwise its fields would hide the loss of a route's own "status" or "code".
	}
	if !w.addMapLiteral(l, "", e) {
		l.addType("", t)
	}
}

// addMapLiteral adds the fields of a map[string]any that is written out, and reports whether e is one.
func (w *walk) addMapLiteral(l fieldLister, path string, e ast.Expr) bool {
	literal, isLiteral := e.(*ast.CompositeLit)
	if m, ok := w.TypeOf(e).Underlying().(*types.Map); !ok || !isLiteral || !isAny(m.Elem()) {
		return false
	}
	l.addField(path, "object")
	for _, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			if field := joinPath(path, w.readConstant(pair.Key)); !w.addMapLiteral(l, field, pair.Value) {
				l.addType(field, w.TypeOf(pair.Value))
			}
		}
	}
	return true
}

func isAny(t types.Type) bool {
	i, ok := t.Underlying().(*types.Interface)
	return ok && i.Empty()
}

// isStream reports whether t is a reader or a writer. A request is neither, although it has a method Write.
func isStream(t types.Type) bool { return hasMethod(t, "Read", "Write") && !hasMethod(t, "PathValue") }

func isFunction(t types.Type) bool {
	_, ok := t.Underlying().(*types.Signature)
	return ok
}

// givesBytes reports whether t is []byte, or a function whose first result is that.
func givesBytes(t types.Type) bool {
	if f, ok := t.(*types.Signature); ok && f.Results().Len() > 0 {
		t = f.Results().At(0).Type()
	}
	return t.String() == "[]byte"
}

func hasMethod(t types.Type, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		found, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
		_, ok := found.(*types.Func)
		return ok
	})
}
