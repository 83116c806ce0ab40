package federation_test

import (
	"testing"

	"gongji/federation"
)

// TestHasSubject: even a signed directory cannot give one member the code of another.
func TestHasSubject(t *testing.T) {
	t.Parallel()
	m := federation.Member{Code: "110000", Aliases: []string{"subject:", "subject:310000", "subject:示例医保局", "北京"}}
	for name, want := range map[string]bool{"110000": true, "示例医保局": true, "310000": false, "": false, "北京": false} {
		if m.HasSubject(name) != want {
			t.Errorf("%q: want %t", name, want)
		}
	}
}
