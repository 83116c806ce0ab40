package main

// This file collects the license texts and notices that must accompany the programs.

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
)

const noticesHead = `Gongji Gateway contains the following software of third parties, under these licenses and notices.
共济网关包含下列第三方软件，其许可证和声明如下。
`

const sourceOffer = `This module is used without changes. Its source code is available under MPL-2.0 in the
repository that its name identifies. This command also downloads it:
本模块未经修改。其源代码按 MPL-2.0 提供，可从模块名称所指的代码仓库获取，也可用以下命令下载：
    go mod download -json %s@%s
`

var noticeFile = regexp.MustCompile(`(?i)^(\w+[_-])?(licen[sc]e|copying|notice|patents)s?([._-][\w.-]+)?$`)

// embeddedFolders are searched for the licenses of files that were copied into the console or the demo page.
func embeddedFolders() []string {
	return []string{"gateway/internal/ops/console/web", "gateway/internal/serving/api", "testnet/demo/web"}
}

// writeNotices writes the file for components that addLicenses has completed.
func writeNotices(ctx context.Context, goCommand, file string, components []component) error {
	root, err := exec.CommandContext(ctx, goCommand, "env", "GOROOT").Output() //nolint:gosec // the builder's go
	if err != nil {
		return fmt.Errorf("find Go's folder: %w", err)
	}
	text, err := collectNotices(strings.TrimSpace(string(root)), ".", components)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644) //nolint:gosec // a public file of the packages
}

// collectNotices returns the texts of Go, of the modules, and of the embedded files in the repository.
func collectNotices(goRoot, repository string, components []component) ([]byte, error) {
	out := bytes.NewBufferString(noticesHead)
	for _, c := range components {
		if c.Type != "library" {
			continue
		}
		fmt.Fprintf(out, "\n======== %s %s (%s)\n", c.Name, c.Version, c.Licenses[0].Expression)
		if strings.Contains(c.Licenses[0].Expression, "MPL-2.0") {
			fmt.Fprintf(out, sourceOffer, c.Name, c.Version)
		}
		dir, isGo := c.dir, c.Name == standardLibrary
		if isGo {
			dir = goRoot
		}
		if _, err := readLicenses(dir); err != nil {
			return nil, fmt.Errorf("%s has no license text (%s 缺少许可证文本): %w", c.Name, c.Name, err)
		}
		// Go's subfolders have the licenses of its tools and tests, and copies of its own.
		if err := copyNotices(out, os.DirFS(dir), ".", !isGo); err != nil {
			return nil, fmt.Errorf("%s: %w", c.Name, err)
		}
	}
	out.WriteString("\n======== Files in the web pages 网页中的文件\n")
	for _, folder := range embeddedFolders() {
		if err := copyNotices(out, os.DirFS(repository), folder, true); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), nil
}

// copyNotices appends the license and notice files of a folder. A module's subfolders can contain other authors' code
// under their own licenses.
func copyNotices(out *bytes.Buffer, files fs.FS, top string, withSubfolders bool) error {
	return fs.WalkDir(files, top, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == top:
			return err
		case entry.IsDir() && (!withSubfolders || entry.Name() == "testdata" || entry.Name()[0] == '.'):
			return fs.SkipDir
		case entry.IsDir() || !noticeFile.MatchString(entry.Name()) ||
			slices.Contains([]string{".go", ".sh", ".js"}, path.Ext(name)):
			return nil
		}
		text, err := fs.ReadFile(files, name)
		fmt.Fprintf(out, "\n-------- %s\n%s\n", name, text)
		return err
	})
}
