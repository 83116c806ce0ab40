package main

// This file lists the fields of a Go type under the names and with the types that they have in JSON or YAML.

import (
	"cmp"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

// fieldLister adds the fields of documents to the facts.
type fieldLister struct {
	all         facts
	owner, part string
	tag         string       // json or yaml
	outer       []types.Type // the structures around the present field, so that a recursive type ends
}

func joinPath(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }

func (l fieldLister) addField(path, kind string) {
	if path != "" {
		l.all.add(fact{l.owner, l.part, path}, kind)
	}
}

// addType adds a field and all fields below it. The elements of a list have the suffix [], and those of a map {}.
func (l fieldLister) addType(path string, t types.Type) {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		l.addType(path, pointer.Elem())
		return
	}
	kind := l.findKind(t)
	l.addField(path, kind)
	switch u := t.Underlying().(type) {
	case *types.Struct:
		if kind == "object" {
			l.addMembers(path, u)
		}
	case interface{ Elem() types.Type }:
		if suffix := map[string]string{"array": "[]", "object": "{}"}[kind]; suffix != "" {
			l.addType(path+suffix, u.Elem())
		}
	}
}

func (l fieldLister) findKind(t types.Type) string {
	switch {
	case l.tag == "yaml" && t.String() == "time.Duration":
		return "duration"
	case hasMethod(t, "MarshalText"):
		return "string"
	case l.tag == "json" && hasMethod(t, "MarshalJSON"):
		return kindAny
	}
	switch u := t.Underlying().(type) {
	case *types.Basic:
		return findBasicKind(u.Info())
	case *types.Struct, *types.Map:
		return "object"
	case *types.Slice:
		if types.Identical(u.Elem().Underlying(), types.Typ[types.Byte]) {
			return "string" // in base64
		}
		return "array"
	case *types.Array:
		return "array"
	}
	return kindAny
}

func findBasicKind(info types.BasicInfo) string {
	switch {
	case info&types.IsBoolean != 0:
		return "boolean"
	case info&types.IsInteger != 0:
		return "integer"
	case info&types.IsFloat != 0:
		return "number"
	case info&types.IsString != 0:
		return "string"
	}
	return kindAny
}

var tagPattern = regexp.MustCompile(`(\w+):"([^"]*)"`)

// readTag returns the name in a field's tag, and its options.
func (l fieldLister) readTag(tags string) (string, []string) {
	for _, match := range tagPattern.FindAllStringSubmatch(tags, -1) {
		if match[1] == l.tag {
			words := strings.Split(match[2], ",")
			return words[0], words[1:]
		}
	}
	return "", nil
}

func (l fieldLister) addMembers(path string, s *types.Struct) {
	if slices.Contains(l.outer, types.Type(s)) {
		return
	}
	l.outer = append(slices.Clip(l.outer), s)
	for i := range s.NumFields() {
		field := s.Field(i)
		name, options := l.readTag(s.Tag(i))
		switch {
		case name == "" && field.Embedded():
			l.addType(path, field.Type())
		case name == "-" || !field.Exported():
		case slices.Contains(options, "string"):
			l.addField(joinPath(path, cmp.Or(name, field.Name())), "string")
		default:
			l.addType(joinPath(path, cmp.Or(name, field.Name())), field.Type())
		}
	}
}
