package config_test

import (
	"errors"
	"testing"

	"gongji/gateway/config"
	"gongji/gateway/internal/support/textfile"
)

// TestEndlessConfigurationIsRefused: a device has the size 0, so the limit must apply to what is read.
func TestEndlessConfigurationIsRefused(t *testing.T) {
	t.Parallel()
	for _, load := range []func(string) (config.Config, error){config.Load, config.LoadAdapter, config.Read} {
		if _, err := load("/dev/zero"); !errors.Is(err, config.ErrInvalid) || !errors.Is(err, textfile.ErrTooLarge) {
			t.Error(err)
		}
	}
	if _, err := config.LoadPeople("/dev/urandom"); err == nil {
		t.Error("an endless people file is accepted")
	}
}
