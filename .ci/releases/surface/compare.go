package main

// This file defines the facts of a version, and finds those that a later version has lost.

import (
	"fmt"
	"slices"
	"strings"
)

// The parts of the surface, as findings name them.
const (
	partRoute    = "route"
	partQuery    = "query parameter"
	partRequest  = "request field"
	partResponse = "response field"
	partKey      = "key"
)

// The owners of facts that belong to no single route.
const (
	everyRoute    = "every admin route"
	configuration = "configuration"
)

// kindAny is the type of a field whose Go type does not tell how it is encoded.
const kindAny = "any"

// fact names a route, a field or a key.
type fact struct {
	owner string // a route as "GET /path", everyRoute or configuration
	part  string
	path  string // as "peers[].id"; empty for a route
}

// facts has the types of each fact. A field has several if a route has several documents.
type facts map[fact][]string

func (all facts) add(f fact, kind string) {
	if !slices.Contains(all[f], kind) {
		all[f] = append(all[f], kind)
		slices.Sort(all[f])
	}
}

func (all facts) hasPart(part string) bool {
	for f := range all {
		if f.part == part {
			return true
		}
	}
	return false
}

// findLosses returns a sorted line for each fact of the release that the tree lacks, unless that line is excused.
func findLosses(release, tree facts, excused []string) []string {
	var losses []string
	for f, kinds := range release {
		if route := (fact{owner: f.owner, part: partRoute}); f != route && release[route] != nil && tree[route] == nil {
			continue // the route itself is reported
		}
		name := strings.TrimSpace(fmt.Sprintf("%s: the %s %s", f.owner, f.part, f.path))
		if tree[f] == nil {
			losses = append(losses, name+" was removed")
			continue
		}
		for _, kind := range kinds {
			if kind != kindAny && !slices.Contains(tree[f], kind) {
				losses = append(losses, fmt.Sprintf("%s changed from %s to %s", name, kind, strings.Join(tree[f], " or ")))
			}
		}
	}
	slices.Sort(losses)
	return slices.DeleteFunc(losses, func(loss string) bool { return slices.Contains(excused, loss) })
}
