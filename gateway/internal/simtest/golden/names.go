package golden

import (
	"fmt"
	"slices"
	"strings"
)

// names gives random ids names that are the same in every run.
type names struct {
	byID   map[string]string
	byName map[string]string
	counts map[string]int
	last   map[string]string // the newest id of each kind
}

func newNames() *names {
	return &names{
		byID: map[string]string{}, byName: map[string]string{}, counts: map[string]int{}, last: map[string]string{},
	}
}

// Kinds of ids, as their names begin.
const (
	kindGrant   = "grant"
	kindPayment = "pay"
	kindHold    = "hold"
	kindRefund  = "refund"
	kindMandate = "mandate"
	kindTopUp   = "topup"
)

// nameOf is the name of an id, a new one if the id appears for the first time.
func (n *names) nameOf(kind, id string) string {
	if id == "" {
		return ""
	}
	if name, ok := n.byID[id]; ok {
		return name
	}
	n.counts[kind]++
	name := fmt.Sprintf("$%s%d", kind, n.counts[kind])
	n.byID[id], n.byName[name], n.last[kind] = name, id, id
	return name
}

// keepName lets an id that the scenario makes up keep its own text.
func (n *names) keepName(id string) {
	if _, known := n.byID[id]; !known {
		n.byID[id] = id
	}
}

// idOf is the id with that name; a word without $ is an id itself.
func (n *names) idOf(word string) (string, error) {
	if !strings.HasPrefix(word, "$") {
		return word, nil
	}
	id, ok := n.byName[word]
	if !ok {
		return "", fmt.Errorf("%w: nothing is called %s", ErrScript, word)
	}
	return id, nil
}

// takeTarget removes the id that a command is about from its words: the id that it names, or the last of its kind. It
// returns the remaining words too.
func (n *names) takeTarget(kind string, words []string) (string, []string, error) {
	i := slices.IndexFunc(words, func(w string) bool { return strings.HasPrefix(w, "$") || strings.HasPrefix(w, "id:") })
	if i < 0 {
		if n.last[kind] == "" {
			return "", nil, fmt.Errorf("%w: there is no %s yet", ErrScript, kind)
		}
		return n.last[kind], words, nil
	}
	rest := slices.Delete(slices.Clone(words), i, i+1)
	id, err := n.idOf(strings.TrimPrefix(words[i], "id:"))
	return id, rest, err
}
