package federation_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/membus"
	"gongji/federation/root"
)

// holders signs with root keys that are named by one letter each.
type holders struct{ testing.TB }

func (h holders) check(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h holders) sealer(name rune) *federationtest.Sealer {
	s, err := federationtest.NewSealer(string(name))
	h.check(err)
	return s
}

func (h holders) roots(names string) federation.Roots {
	roots := federation.Roots{Threshold: 2}
	for _, name := range names {
		id, public := h.sealer(name).SignKey()
		roots.Keys = append(roots.Keys, federation.RootKey{ID: id, Public: public})
	}
	return roots
}

// extend adds a root set. An empty chain begins with abcd.
func (h holders) extend(chain federation.RootChain, from uint64, names, signers string) federation.RootChain {
	if len(chain) == 0 {
		chain = federation.RootChain{{Roots: h.roots("abcd"), From: 1}}
	}
	chain = append(slices.Clone(chain), federation.RootSet{Roots: h.roots(names), From: from})
	last := &chain[len(chain)-1]
	for _, name := range signers {
		id, signature, err := h.sealer(name).Sign(chain.Message(len(chain) - 1))
		h.check(err)
		last.Signatures = append(last.Signatures, federation.RootSignature{KeyID: id, Signature: signature})
	}
	return chain
}

func (h holders) sign(version uint64, chain federation.RootChain, signers string) []byte {
	f, err := federationtest.NewFederation()
	h.check(err)
	f.Data.Version, f.Data.Previous = version, strings.Repeat("0", 2*federation.HashSize)
	f.Data.Members[0].Aliases, f.Data.Members[1].Name = chain.Aliases(), `root-keys:000:x,"root-keys:001:y"`
	var all []federation.SignFunc
	for _, name := range signers {
		all = append(all, h.sealer(name).Sign)
	}
	signed, err := federation.SignDirectory(f.Data, all...)
	h.check(err)
	return signed
}

// TestRootSuccession: a reader follows the chain from any of its sets, and from nowhere else.
func TestRootSuccession(t *testing.T) {
	t.Parallel()
	h := holders{t}
	s := h.sealer('a')
	second := h.extend(nil, 10, "abcde", "abe")
	third := h.extend(second, 20, "abf", "abf")
	invented := h.extend(federation.RootChain{{Roots: h.roots("xy"), From: 1}}, 10, "abcde", "xycd")
	known, err := federation.ReadDirectory(s, h.roots("abcd"), h.sign(20, third, "af"), nil)
	h.check(err)
	for name, c := range map[string]struct {
		roots    string
		previous *federation.Directory
		signed   []byte
		good     bool
	}{
		"from the second set":      {"edcba", nil, h.sign(30, third, "bf"), true},
		"from the last set":        {"abf", known, h.sign(30, third, "bf"), true},
		"from the first set":       {"abcd", known, h.sign(30, third, "bf"), true},
		"from other roots":         {"xyz", nil, h.sign(30, third, "bf"), false},
		"one new holder":           {"abcd", nil, h.sign(30, third, "f"), false},
		"only retired holders":     {"abcd", nil, h.sign(30, third, "cd"), false},
		"no old quorum":            {"abcd", nil, h.sign(30, h.extend(nil, 10, "xy", "axy"), "xy"), false},
		"no new quorum":            {"abcd", nil, h.sign(30, h.extend(nil, 10, "xy", "abx"), "xy"), false},
		"the chain is dropped":     {"abcd", known, h.sign(30, nil, "cd"), false},
		"the chain is cut":         {"abcd", known, h.sign(30, second, "cd"), false},
		"the chain is forked":      {"abcd", known, h.sign(30, h.extend(second, 20, "xy", "cdxy"), "xy"), false},
		"cut for a new member":     {"abf", nil, h.sign(30, second, "cd"), false},
		"forked for a new member":  {"abf", nil, h.sign(30, h.extend(second, 20, "xy", "cdxy"), "xy"), false},
		"another first set":        {"xy", nil, h.sign(30, append(invented, third[2]), "af"), false},
		"roots replaced by a node": {"xy", known, h.sign(30, nil, "xy"), true},
	} {
		_, err = federation.ReadDirectory(s, h.roots(c.roots), c.signed, c.previous)
		refused, _ := errors.AsType[*federation.RefusedError](err)
		if c.good != (err == nil) || err != nil && refused.Why != federation.RefusedDirUnsigned {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestRetiredRootsSignOnlyTheirTime: readers of old versions and of the topic ignore what retired keys sign
// later. Nothing after a fork counts for a reader who cannot tell which side is genuine.
func TestRetiredRootsSignOnlyTheirTime(t *testing.T) {
	t.Parallel()
	h := holders{t}
	s, chain := h.sealer('a'), h.extend(nil, 10, "ef", "abef")
	all := [][]byte{h.sign(99, nil, "ab"), h.sign(5, nil, "ab"), h.sign(11, chain, "ef")}
	forked := append(slices.Clone(all), h.sign(98, h.extend(nil, 12, "xy", "abxy"), "xy"))
	for _, c := range []struct {
		roots  string
		signed [][]byte
		want   []uint64
	}{
		{"abcd", all, []uint64{11, 5}},
		{"ef", all, []uint64{11, 5}},
		{"ef", forked, []uint64{11, 5}},
		{"abcd", forked, []uint64{5}},
	} {
		var versions []uint64
		for _, d := range federation.ReadDirectories(s, h.roots(c.roots), c.signed) {
			versions = append(versions, d.Version())
		}
		if !slices.Equal(versions, c.want) {
			t.Errorf("roots %s accept %v, want %v", c.roots, versions, c.want)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		board := membus.New(1)
		for i, signed := range slices.Concat(slices.Repeat(all[:1], 20), all, all[:1]) {
			h.check(board.Post(t.Context(), federation.DirectoryKey(uint64(i)), signed))
		}
		if d, err := root.Newest(t.Context(), board, s, h.roots("abcd")); err != nil || d.Version() != 11 {
			t.Errorf("the newest is %v: %v", d, err)
		}
	})
}

// FuzzRootChain: the decoder accepts only what the encoder writes, and no changed chain is trusted.
func FuzzRootChain(f *testing.F) {
	h := holders{f}
	s, roots, genuine := h.sealer('a'), h.roots("abcd"), h.extend(h.extend(nil, 10, "ef", "abef"), 20, "eg", "efg")
	f.Add(strings.Join(genuine.Aliases(), " "))
	f.Add(strings.Join(genuine.Aliases()[1:], " "))
	f.Add("root-keys: root-keys:000:AAAA")
	f.Fuzz(func(t *testing.T, text string) {
		aliases := slices.DeleteFunc(strings.Fields(text), func(a string) bool { return !federation.IsRootAlias(a) })
		d := federation.DirectoryData{Members: []federation.Member{{Aliases: aliases}}}
		chain, err := d.RootChain()
		if slices.Sort(aliases); err == nil && !slices.Equal(chain.Aliases(), aliases) {
			t.Errorf("%q is not canonical", aliases)
		}
		if chain.IsTrusted(s, roots) && !genuine.Extends(chain) {
			t.Errorf("%+v is trusted", chain)
		}
	})
}
