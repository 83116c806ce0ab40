package rulebook_test

import (
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"gongji/gateway/internal/formats/rulebook"
)

// A document that an editor has saved in GBK, or with a byte-order mark, is the same document.
func TestReadsOtherEncodings(t *testing.T) {
	t.Parallel()
	doc, err := rulebook.Document("110000")
	if err != nil {
		t.Fatal(err)
	}
	want, err := rulebook.Read(doc)
	if err != nil {
		t.Fatal(err)
	}
	gbk, err := simplifiedchinese.GB18030.NewEncoder().Bytes(doc)
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{"gbk": gbk, "mark": append([]byte("\xef\xbb\xbf"), doc...)} {
		got, err := rulebook.Read(data)
		if err != nil || got.Commitment.TextZH != want.Commitment.TextZH || got.EffectiveFrom != want.EffectiveFrom {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err = rulebook.Read([]byte("\xff\xff")); err == nil {
		t.Error("what is no text is read")
	}
}
