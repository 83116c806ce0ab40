//go:build integration

package command_test

import (
	"errors"
	"strings"
	"testing"

	"gongji/testnet/command"
)

func TestVersionAndSuggestion(t *testing.T) {
	if out, err := runCommand(t, "version"); err != nil || !strings.HasPrefix(out, "testnet ") {
		t.Errorf("%q, %v", out, err)
	}
	if _, err := runCommand(t, "caos"); !errors.Is(err, command.ErrUsage) ||
		!strings.Contains(err.Error(), "testnet chaos") {
		t.Error(err)
	}
}
