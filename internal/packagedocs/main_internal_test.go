package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// copyAndRead copies a source tree, and returns the text of each copied file by its path.
func copyAndRead(t *testing.T, source fs.FS) map[string]string {
	t.Helper()
	folder := t.TempDir()
	if err := copyDocs(source, folder); err != nil {
		t.Fatal(err)
	}
	copied, files := os.DirFS(folder), map[string]string{}
	err := fs.WalkDir(copied, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(copied, name)
		files[name] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// TestPackagedManual copies the real tree. The copy must have the files that an integrator needs, and no dead links.
func TestPackagedManual(t *testing.T) {
	t.Parallel()
	files := copyAndRead(t, os.DirFS("../.."))
	for _, name := range []string{
		"LICENSE", "docs/README.md", "docs/gateway.example.yaml", "adapters/rest/openapi.yaml",
		"gateway/client/README.md", "gateway/client/testdata/signing.json",
		"gateway/client/python/pyproject.toml", "gateway/client/python/src/gongji_client/__init__.py",
		"gateway/client/java/pom.xml", "gateway/client/java/src/main/java/gongji/client/Client.java",
		"examples/core/python/core.py", "examples/core/jdbc/Core.java", "examples/center/Center.java",
		"examples/national/csharp/Envelope.cs", "gateway/internal/formats/national/testdata/vectors.json",
		".ci/openapi.d/Connection.java", "deploy/helm/gongji-gateway/values.yaml",
	} {
		if files[name] == "" {
			t.Errorf("the packages lack %s", name)
		}
	}
	exists := map[string]bool{}
	for name := range files {
		for ; name != "."; name = path.Dir(name) {
			exists[name] = true
		}
	}
	// This also finds the forms that the command does not rewrite: HTML and link definitions.
	anyLink := regexp.MustCompile(`(?m)(?:\]\(|<(?:img|a) [^>]*(?:src|href)="|^\[[^\]]+\]: +)([^)\s"#]+)`)
	for name, text := range files {
		if path.Ext(name) == ".go" {
			t.Errorf("the packages have the Go file %s", name)
		}
		if !isPage(name) {
			continue
		}
		for _, link := range anyLink.FindAllStringSubmatch(text, -1) {
			if !strings.Contains(link[1], ":") && !exists[path.Join(path.Dir(name), link[1])] {
				t.Errorf("%s links to %s, which is not in the packages", name, link[1])
			}
		}
	}
}

func TestCopyRules(t *testing.T) {
	t.Parallel()
	const kept = "[a](b.zh-CN.md#c) [d](#e) [f](https://example.invalid/g) " +
		"[h](../docs) [i](../deploy/i.yaml) [j](gone.md)"
	const replaced = " [the\ndesign](../gateway/DESIGN.md#k) [code](../docs/docs.go) [chart](../deploy/helm)"
	source := fstest.MapFS{
		"examples/a.md":       {Data: []byte(kept + replaced)},
		"examples/b.zh-CN.md": {Data: []byte("[设计](../gateway/DESIGN.md)")},
	}
	wanted := []string{
		"LICENSE", "README.md", "README.zh-CN.md", "CHANGELOG.md", "SECURITY.md", "adapters/rest/openapi.yaml",
		"gateway/client/python/client.py", "docs/demo.png", "deploy/i.yaml",
	}
	omitted := []string{
		"docs/docs.go", "gateway/DESIGN.md", "deploy/helm/Chart.yaml", "examples/target/a.jar", "examples/bin/a",
		"examples/obj/a", "examples/node_modules/a", "examples/Core.class", "gateway/client/python/build/a.py",
		"gateway/client/python/dist/a.whl", "gateway/client/python/__pycache__/a.pyc",
		"gateway/client/python/a.egg-info/PKG-INFO", "gateway/client/python/.venv/pyvenv.cfg",
	}
	for _, name := range slices.Concat(wanted, omitted) {
		source[name] = &fstest.MapFile{Data: []byte(name)}
	}
	want := map[string]string{
		"examples/a.md": kept + " the\ndesign (`gateway/DESIGN.md` in the source repository)" +
			" code (`docs/docs.go` in the source repository) chart (`deploy/helm` in the source repository)",
		"examples/b.zh-CN.md": "设计（源代码仓库中的 `gateway/DESIGN.md`）",
	}
	for _, name := range wanted {
		want[name] = name
	}
	files := copyAndRead(t, source)
	for name, text := range want {
		if files[name] != text {
			t.Errorf("%s is %q, want %q", name, files[name], text)
		}
	}
	for _, name := range omitted {
		if _, ok := files[name]; ok {
			t.Errorf("%s was copied", name)
		}
	}

	delete(source, "adapters/rest/openapi.yaml")
	if err := copyDocs(source, t.TempDir()); err == nil || !strings.Contains(err.Error(), "openapi.yaml") {
		t.Errorf("a tree without the contract returned %v, want an error that names it", err)
	}
}
