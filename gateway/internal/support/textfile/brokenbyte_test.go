package textfile_test

import (
	"strings"
	"testing"

	"gongji/gateway/internal/support/textfile"
)

// TestBrokenByteGarblesNoOtherValue: UTF-8 with one broken byte is rejected, or its other values stay as they are.
func TestBrokenByteGarblesNoOtherValue(t *testing.T) {
	t.Parallel()
	text, err := textfile.DecodeText([]byte("name: 福州医保中心\nbank: 中国银行福州分行\n# caf\xe9s\n"))
	if err == nil && !strings.Contains(string(text), "福州医保中心") {
		t.Errorf("got %q", text)
	}
}
