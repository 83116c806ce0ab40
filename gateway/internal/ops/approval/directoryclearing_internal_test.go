package approval

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

func TestDirectorySummaryNamesClearingChanges(t *testing.T) {
	t.Parallel()
	sign := func(first, second string) []byte {
		issued := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		signed, err := federation.SignDirectory(federation.DirectoryData{
			Version: 1, Issued: issued, Expires: issued.AddDate(0, 1, 0), Members: []federation.Member{
				{Code: "110000", Name: "甲", State: federation.MemberOpen, Aliases: strings.Fields(first)},
				{Code: "310000", Name: "乙", State: federation.MemberOpen, Aliases: strings.Fields(second)},
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		return signed
	}
	const first = "clearing:center:1 bank:110000:n:990011"
	old, err := federation.LoadDirectory(sumParts, sign(first, ""))
	if err != nil {
		t.Fatal(err)
	}
	r := Reader{Hash: sumParts, InForce: ledger.InForce{Directory: old}}
	roots := federation.Roots{Threshold: 1, Keys: []federation.RootKey{{ID: "a", Public: []byte{1}}}}
	chain := federation.RootChain{{Roots: roots, From: 1}, {Roots: roots, From: 2}}
	for want, signed := range map[string][]byte{
		"CHANGES from 110000 to 310000 (epoch 2)": sign(first, "clearing:center:2"),
		"ROOT KEYS CHANGE: 1 of 1":                sign(first, strings.Join(chain.Aliases(), " ")),
		"NEW EPOCH 2":                             sign(first+" clearing:center:2", ""),
		`FURTHER BANK ACCOUNTS CHANGED: 110000 from [] to ["880011"]`:    sign(first+" bank:110000:f:880011", ""),
		"SUCCESSOR: 310000 takes over the debts and claims of 350100":    sign(first, "successor:350100"),
		`CHANGED: 110000 from "990011" (holder "", bank "") to "990022"`: sign("clearing:center:1 bank:110000:n:990022", ""),
	} {
		s, err := r.summarizeDirectory(&ledger.SetDirectory{Signed: signed})
		if err != nil || !strings.Contains(fmt.Sprint(s.Facts), want) {
			t.Errorf("want %q: %v: %v", want, err, s)
		}
	}
}

func sumParts(parts ...[]byte) [federation.HashSize]byte {
	return sha256.Sum256(slices.Concat(parts...))
}
