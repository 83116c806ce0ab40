package approval_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/approval"
)

// TestNationalDirectorySummary: approvers see how many pairs open without an entry, in a few lines.
func TestNationalDirectorySummary(t *testing.T) {
	t.Parallel()
	issued := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	data := federation.DirectoryData{Version: 1, Issued: issued, Expires: issued.AddDate(0, 1, 0)}
	for i := range federation.MembersMax {
		data.Members = append(data.Members, federation.Member{
			Code: federation.Region(fmt.Sprint(110000 + i)), Name: "pool", State: federation.MemberOpen,
			Protocol: federation.ProtocolInbox,
		})
	}
	signed, err := federation.SignDirectory(data)
	if err != nil {
		t.Fatal(err)
	}
	reader := approval.Reader{Hash: func(parts ...[]byte) [32]byte { return sha256.Sum256(slices.Concat(parts...)) }}
	s, err := reader.Summarize(&ledger.SetDirectory{Signed: signed})
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(s.Facts)
	for _, want := range []string{"pairs: 130816", "read an inbox: 130816", "而开通的互通关系：130816 对", "inbox of 110000"} {
		if !strings.Contains(text, want) || len(s.Facts) > 30 {
			t.Errorf("want %q in at most 30 lines: %s", want, text)
		}
	}
}
