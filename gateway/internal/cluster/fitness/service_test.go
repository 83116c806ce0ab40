package fitness_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/fitness"
	"gongji/gateway/internal/support/finding"
)

// TestPathsHiddenFromService: the check names each setting whose path the packaged service cannot see.
func TestPathsHiddenFromService(t *testing.T) {
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink("/tmp", link); err != nil {
		t.Fatal(err)
	}
	c := config.Default()
	c.DataDir, c.Backup.SecondTarget, c.RulesFile = "/tmpfs/data", "s3://tmp/home", "/srv/home/rules.yaml"
	c.Backup.Target, c.Keys.Dir, c.Keys.KEKFile = "/home", "/root", "/srv/../var/tmp/kek"
	c.Audit.ArchiveDir, c.Keys.Module = filepath.Join(link, "missing"), config.ModuleScheme+"/run/user/1/keys"
	var got []string
	fitness.Machine{Config: c, Report: func(_ string, f finding.Finding) {
		key, _, _ := strings.Cut(f.Seen, ":")
		got = append(got, key)
	}}.CheckServicePaths()
	if strings.Join(got, " ") != "audit.archive_dir backup.target keys.dir keys.kek_file keys.module" {
		t.Error(got)
	}
}

// TestServiceConfig: a container has the same path, but no unit.
func TestServiceConfig(t *testing.T) {
	root := t.TempDir()
	create := func(name string) string {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		return path
	}
	packaged := create("etc/gongji/gateway.yaml")
	if fitness.IsServiceConfig(root, packaged) {
		t.Error("a service was found without a unit")
	}
	create("usr/lib/systemd/system/gongji-gateway.service")
	if !fitness.IsServiceConfig(root, packaged) || fitness.IsServiceConfig(root, create("gateway.yaml")) {
		t.Error("the wrong configuration was recognized")
	}
}
