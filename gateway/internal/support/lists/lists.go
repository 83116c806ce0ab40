// Package lists has the operations on slices that the standard library lacks. None of them changes its argument.
package lists

import (
	"cmp"
	"maps"
	"slices"
)

// Map returns what convert makes of each item. It never returns nil, so that an empty list is [] in JSON.
func Map[T, U any](list []T, convert func(T) U) []U {
	out := make([]U, len(list))
	for i, item := range list {
		out[i] = convert(item)
	}
	return out
}

// Distinct returns the items in ascending order, each of them once. It returns nil for an empty list.
func Distinct[T cmp.Ordered](list []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(list)))
}

// Keys returns a map's keys in ascending order, for a loop that must not depend on the map's own order.
func Keys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
