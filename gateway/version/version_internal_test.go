package version

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
)

// TestDescribe: a release needs no tag, and the builds between releases are ordered by their commits.
func TestDescribe(t *testing.T) {
	t.Parallel()
	build := func(module, tag, modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: module, Version: tag}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef"},
			{Key: "vcs.time", Value: "2026-03-04T05:06:07Z"},
			{Key: "vcs.modified", Value: modified},
		}}
	}
	const commit, untagged = "2.0.0-dev.20260304050607+0123456789ab", "v0.0.0-20260304050607-0123456789ab"
	for _, c := range []struct {
		info             *debug.BuildInfo
		release, between string
	}{
		{nil, "2.0.0", "2.0.0-dev"},
		{build("hospital", "v1.2.3", "false"), "2.0.0", "2.0.0-dev"},
		{build("gongji", "v1.2.3", "false"), "1.2.3", "1.2.3"},
		{build("gongji", "v1.2.3+dirty", "true"), "2.0.0", commit + ".dirty"},
		{build("gongji", untagged, "false"), "2.0.0", commit},
	} {
		for base, want := range map[string]string{"2.0.0": c.release, "2.0.0-dev": c.between} {
			if got := describeBuild(base, c.info); got != want {
				t.Errorf("version %s, want %s", got, want)
			}
		}
	}
}

// TestOneVersion: every file that states the version agrees with the programs. The OpenAPI documents are not listed,
// because they state the versions of their interfaces.
func TestOneVersion(t *testing.T) {
	t.Parallel()
	const image, jar = `gongji-gateway:(\S+)`, `gongji-client:([\w.-]+)`
	places := [][2]string{
		{"gateway/version/version.go", `(?m)^const source = "(.*)"$`}, // as deploy/build reads it
		{"crypto/cmd/gateway-sdf/main.go", `var version = "(.*)"`},
		{"gateway/client/python/pyproject.toml", `(?m)^version = "(.*)"`},
		{"gateway/client/java/pom.xml", `gongji-client</artifactId>\s*<version>(.*)</version>`},
		{"gateway/client/java/README.md", jar},
		{"gateway/client/java/README.zh-CN.md", jar},
		{"deploy/helm/gongji-gateway/Chart.yaml", `(?m)^version: (.*)`},
		{"deploy/helm/gongji-gateway/Chart.yaml", `(?m)^appVersion: "(.*)"`},
		{"deploy/compose.yaml", image},
		{"deploy/Containerfile", image},
		{"docs/operations/install.md", image},
		{"docs/operations/install.zh-CN.md", image},
	}
	if !strings.HasSuffix(source, "-dev") {
		places = append(places, [2]string{"CHANGELOG.md", `(?s)\A.*?\n## (\d\S*)`})
	}
	for _, place := range places {
		text, err := os.ReadFile("../../" + place[0])
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(place[1]).FindAllStringSubmatch(string(text), -1)
		if len(found) == 0 {
			t.Errorf("%s states no version as %s", place[0], place[1])
		}
		for _, match := range found {
			if match[1] != source {
				t.Errorf("%s states version %s, want %s", place[0], match[1], source)
			}
		}
	}
}
