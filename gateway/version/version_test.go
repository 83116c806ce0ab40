package version_test

import (
	"regexp"
	"runtime/debug"
	"testing"

	"gongji/gateway/version"
)

// TestDescribe: only an unchanged release of this module goes by the name of a release.
func TestDescribe(t *testing.T) {
	t.Parallel()
	build := func(module, tag, modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: module, Version: tag}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef"},
			{Key: "vcs.time", Value: "2026-03-04T05:06:07Z"},
			{Key: "vcs.modified", Value: modified},
		}}
	}
	const commit = `[0-9.]+-dev\.20260304050607\+0123456789ab`
	for info, want := range map[*debug.BuildInfo]string{
		nil:                                     `[0-9.]+-dev`,
		build("hospital", "v1.2.3", "false"):    `[0-9.]+-dev`,
		build("gongji", "v1.2.3", "false"):      `1\.2\.3`,
		build("gongji", "v1.2.3+dirty", "true"): commit + `\.dirty`,
		build("gongji", "v0.0.0-20260304050607-0123456789ab", "false"): commit,
	} {
		if got := version.Describe(info); !regexp.MustCompile("^" + want + "$").MatchString(got) {
			t.Errorf("version %s, want %s", got, want)
		}
	}
}
