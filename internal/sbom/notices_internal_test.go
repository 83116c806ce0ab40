package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNoticesHaveEveryText(t *testing.T) {
	const mit, mpl = "Permission is hereby granted, free of charge, by Go", "Mozilla Public License, version 2.0"
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go/LICENSE": mit, "go/src/cmd/LICENSE": "unwanted",
		"a/LICENSE.md": mpl, "a/NOTICE.txt": "A's notice", "a/internal/b/ZSTD_LICENSE": "B's license",
		"a/notice.go": "unwanted", "a/testdata/LICENSE": "unwanted", "bare/NOTICE": "no license",
	} {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	collect := func(goRoot, folder string) ([]byte, error) {
		standard, module := newLibrary(standardLibrary, "1.26"), newLibrary("example.org/a", "v1.2.3")
		standard.Licenses = []license{{"BSD-3-Clause"}}
		module.Licenses, module.dir = []license{{"MPL-2.0"}}, filepath.Join(dir, folder)
		return collectNotices(filepath.Join(dir, goRoot), "../..", []component{newApplication("x", "1"), standard, module})
	}
	text, err := collect("go", "a")
	if err != nil || strings.Contains(string(text), "unwanted") {
		t.Fatalf("error %v in\n%s", err, text)
	}
	for _, want := range []string{
		mit, mpl, "A's notice", "B's license", "download -json example.org/a@v1.2.3", "uplot/LICENSE\nThe MIT License",
	} {
		if strings.Count(string(text), want) != 1 {
			t.Errorf("want %q once in\n%s", want, text)
		}
	}
	for _, folders := range [][2]string{{"go", "bare"}, {"bare", "a"}} {
		if _, err = collect(folders[0], folders[1]); err == nil {
			t.Errorf("%q: a missing license text is accepted", folders)
		}
	}
}
