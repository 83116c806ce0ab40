package papers_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/internal/formats/papers"
)

func newKey(t *testing.T) (crypto.Private, federation.SignFunc) {
	t.Helper()
	key, err := emm.New().Generate()
	if err != nil {
		t.Fatal(err)
	}
	return key, func(message []byte) (string, []byte, error) {
		signature, failed := key.Sign(message)
		return "key", signature, failed
	}
}

func TestPaperSurvivesMailButNoChange(t *testing.T) {
	t.Parallel()
	key, sign := newKey(t)
	inner, _ := papers.Sign(papers.Invitation{Region: "510100", Name: "<成都>"}, sign)
	text, err := papers.Sign(papers.JoinRequest{Invitation: inner}, sign)
	if err != nil {
		t.Fatal(err)
	}
	first, _ := papers.Read[papers.JoinRequest](text)
	mailed, err := papers.Read[papers.JoinRequest](bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")))
	if err != nil || mailed.Verify(emm.New(), key.Public()) != nil ||
		mailed.Fingerprint(emm.New()) != first.Fingerprint(emm.New()) {
		t.Fatalf("other line ends change the paper: %v", err)
	}
	if nested, _ := papers.Read[papers.Invitation](mailed.Body.Invitation); nested.Verify(emm.New(), key.Public()) != nil {
		t.Error("a paper inside another does not verify")
	}
	changed, _ := papers.Read[papers.JoinRequest](bytes.ReplaceAll(text, []byte("510100"), []byte("510200")))
	if !errors.Is(changed.Verify(emm.New(), key.Public()), papers.ErrSignature) {
		t.Error("a changed paper verifies")
	}
	relabeled, _ := papers.Read[papers.Report](bytes.ReplaceAll(inner, []byte(`"invitation"`), []byte(`"report"`)))
	if relabeled.Verify(emm.New(), key.Public()) == nil {
		t.Error("a paper verifies as another kind")
	}
	printed := first.Fingerprint(emm.New())
	if got := papers.TidyFingerprint(strings.ToUpper(strings.ReplaceAll(printed, "-", " ")) + "\n"); got != printed {
		t.Errorf("the typed fingerprint becomes %s, want %s", got, printed)
	}
}

func TestEnvelopeNeedsItsKeyAndPurpose(t *testing.T) {
	t.Parallel()
	key, _ := newKey(t)
	other, _ := newKey(t)
	e, err := papers.Enclose(emm.New(), key.Public(), "one", []byte("secret"))
	if got, failed := e.Open(emm.New(), key.Unwrap, "one"); errors.Join(err, failed) != nil || string(got) != "secret" {
		t.Fatal(err, failed)
	}
	_, wrongKey := e.Open(emm.New(), other.Unwrap, "one")
	if _, wrongPurpose := e.Open(emm.New(), key.Unwrap, "two"); wrongKey == nil || wrongPurpose == nil {
		t.Error("the envelope opens with another key or purpose")
	}
}
