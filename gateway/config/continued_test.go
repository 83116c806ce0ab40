package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"gongji/gateway/config"
)

// TestFoldedSubjectIsNotMisleading: PyYAML, and so Ansible, folds a value with spaces at column 80.
func TestFoldedSubjectIsNotMisleading(t *testing.T) {
	t.Parallel()
	const subject = "CN=platform.example,OU=Information Center,O=Beijing Municipal Medical"
	path := filepath.Join(t.TempDir(), "gateway.yaml")
	text := "platforms:\n- certificate_subject: " + subject + "\n    Insurance Bureau,C=CN\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Read(path)
	if err != nil || c.Platforms[0].CertSubject != subject+" Insurance Bureau,C=CN" {
		t.Fatalf("%+v, %v", c.Platforms, err)
	}
	if err = c.RejectMisleading(); err != nil {
		t.Error(err)
	}
}
