package table

import (
	"bytes"
	"iter"
)

// MergeRows merges sorted sequences. Rows with the same key follow each other in the order of their sequences.
func MergeRows(all []Rows) Rows {
	switch len(all) {
	case 0:
		return func(func(Row, error) bool) {}
	case 1:
		return all[0]
	}
	return mergeTwo(MergeRows(all[:len(all)/2]), MergeRows(all[len(all)/2:]))
}

func mergeTwo(first, second Rows) Rows {
	return func(yield func(Row, error) bool) {
		next, stop := iter.Pull2(second)
		defer stop()
		other, failed, ok := next()
		// passBefore yields the rows of second before a key, or all of them before nil.
		passBefore := func(key []byte) bool {
			for ; ok && (failed != nil || key == nil || bytes.Compare(other.Key, key) < 0); other, failed, ok = next() {
				if !yield(other, failed) || failed != nil {
					return false
				}
			}
			return true
		}
		for r, err := range first {
			if err == nil && !passBefore(r.Key) || !yield(r, err) || err != nil {
				return
			}
		}
		passBefore(nil)
	}
}
