// Command packagedocs copies the manual and the files that an integrator needs into the documentation folder of the
// packages. The files keep their relative paths. A link to a file that stays behind, such as Go source code, becomes
// plain text that names its path. deploy/build runs the command at the top of the source tree, which needs no git.
//
//	packagedocs FOLDER
package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// markdownLink matches a link or a picture. Its groups are the text and the target without its heading.
var markdownLink = regexp.MustCompile(`!?\[([^\[\]]*)\]\(([^)\s#:]+)(?:#[^)\s]*)?\)`)

// contents lists the files and folders of every package. The data files and examples that their pages link are added.
func contents() []string {
	return []string{
		"LICENSE", "README.md", "README.zh-CN.md", "CHANGELOG.md", "SECURITY.md",
		"docs", "gateway/client", "adapters/rest/openapi.yaml", "examples",
	}
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: packagedocs FOLDER")
		os.Exit(2)
	}
	if err := copyDocs(os.DirFS("."), os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "packagedocs:", err)
		os.Exit(1)
	}
}

func copyDocs(source fs.FS, folder string) error {
	names, err := listFiles(source)
	if err != nil {
		return fmt.Errorf("listing the files of the manual: %w", err)
	}
	for _, name := range names {
		data, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		if isPage(name) {
			data = []byte(rewriteLinks(source, names, name, string(data)))
		}
		target := filepath.Join(folder, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil { //nolint:gosec // a public folder of the packages
			return err
		}
		if err := os.WriteFile(target, data, 0o644); err != nil { //nolint:gosec // a public file of the packages
			return err
		}
	}
	return nil
}

// listFiles returns the sorted paths of the files to copy. It omits Go files, because dist is inside the module and
// the go command would take the copies for packages.
func listFiles(source fs.FS) ([]string, error) {
	var names []string
	for _, root := range contents() {
		err := fs.WalkDir(source, root, func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case isBuildProduct(entry.Name()):
				if entry.IsDir() {
					return fs.SkipDir
				}
			case entry.Type().IsRegular() && path.Ext(name) != ".go":
				names = append(names, name)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	linked, err := listLinked(source, names)
	if err != nil {
		return nil, err
	}
	names = append(names, linked...)
	slices.Sort(names)
	return slices.Compact(names), nil
}

// listLinked returns the files that the pages among names link, except Go files and other pages. The pages outside
// the contents are written for contributors.
func listLinked(source fs.FS, names []string) ([]string, error) {
	var linked []string
	for _, page := range names {
		if !isPage(page) {
			continue
		}
		text, err := fs.ReadFile(source, page)
		if err != nil {
			return nil, err
		}
		for _, link := range markdownLink.FindAllStringSubmatch(string(text), -1) {
			target := path.Join(path.Dir(page), link[2])
			info, err := fs.Stat(source, target)
			if err == nil && info.Mode().IsRegular() && !isPage(target) && path.Ext(target) != ".go" {
				linked = append(linked, target)
			}
		}
	}
	return linked, nil
}

// rewriteLinks replaces the links of a page whose targets are in the source tree, but not among the copied names.
// It keeps a link that is already dead in the source tree, so that the test reports it.
func rewriteLinks(source fs.FS, names []string, page, text string) string {
	format := "%s (`%s` in the source repository)"
	if strings.HasSuffix(page, ".zh-CN.md") {
		format = "%s（源代码仓库中的 `%s`）"
	}
	return markdownLink.ReplaceAllStringFunc(text, func(link string) string {
		parts := markdownLink.FindStringSubmatch(link)
		target := path.Join(path.Dir(page), parts[2])
		isCopied := slices.ContainsFunc(names, func(name string) bool {
			return name == target || strings.HasPrefix(name, target+"/")
		})
		if _, err := fs.Stat(source, target); isCopied || err != nil {
			return link
		}
		return fmt.Sprintf(format, parts[1], target)
	})
}

func isPage(name string) bool { return path.Ext(name) == ".md" }

// isBuildProduct reports whether a file or folder has a name that build tools create. Their caches are hidden.
func isBuildProduct(name string) bool {
	return strings.HasPrefix(name, ".") ||
		slices.Contains([]string{"target", "bin", "obj", "build", "dist", "__pycache__", "node_modules"}, name) ||
		slices.Contains([]string{".egg-info", ".venv", ".class", ".test", ".prof", ".out"}, path.Ext(name))
}
