package scratch_test

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/consensus/raftlog"
	"gongji/gateway/internal/support/scratch"
)

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func TestChoiceOfDisk(t *testing.T) {
	data, chosen := t.TempDir(), t.TempDir()
	for _, c := range []struct {
		name, data, variable, want string
		size                       int64
	}{
		{"the default", data, "", data, 1},
		{"TMPDIR", data, chosen, chosen, 1},
		{"a full data disk", data, "", "/tmp", math.MaxInt64},
		{"a missing data folder", filepath.Join(data, "missing"), "", "/tmp", 0},
		{"no node", "", "", "/tmp", 1},
	} {
		t.Setenv("TMPDIR", c.variable)
		var got string
		err := scratch.Space(c.data).Use(c.size, func(dir string) error {
			got = dir
			return fs.ErrClosed
		})
		if !errors.Is(err, fs.ErrClosed) || filepath.Dir(got) != c.want || exists(got) {
			t.Errorf("%s: %s: %v", c.name, got, err)
		}
	}
	t.Setenv("TMPDIR", filepath.Join(chosen, "missing"))
	if err := scratch.Space(data).Use(1, nil); err == nil || !strings.Contains(err.Error(), "set TMPDIR") {
		t.Errorf("a missing TMPDIR: %v", err)
	}
}

func TestOnlyLeftoversAreRemoved(t *testing.T) {
	data := t.TempDir()
	t.Setenv("TMPDIR", "")
	err := scratch.Space(data).Use(1, func(dir string) error {
		if err := raftlog.CheckRestorable(nil, data); err != nil {
			return err
		}
		kept := map[string]bool{dir: true, filepath.Join(data, "state"): true, filepath.Join(data, scratch.Prefix+"1"): false}
		for folder, want := range kept {
			if err := os.MkdirAll(filepath.Join(folder, "db"), 0o700); err != nil {
				return err
			}
			if scratch.Space(data).Clean(); exists(folder) != want {
				t.Errorf("%s: kept is not %t", folder, want)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
