// Package version reports the version of the gateway and testnet programs.
package version

import (
	"io"
	"log/slog"
	"runtime"
	"runtime/debug"
	"strings"
)

// source is the version of this source code. Between releases, it is the next release followed by "-dev".
// deploy/build reads this line, and TestOneVersion lists the other files that state it.
const source = "0.7.0-dev"

// stamp is set by the linker, in deploy/build.
var stamp string //nolint:gochecknoglobals // the linker can set nothing but a package variable

// String returns the version of this program: a semantic version without a leading v, never empty.
func String() string {
	if stamp != "" {
		return stamp
	}
	info, _ := debug.ReadBuildInfo()
	return Describe(info)
}

// Describe returns the version of a build by the go command, which is the commit's tag or else the source's version.
// A version between releases also has the commit's time and hash, as far as they are known. info may be nil.
func Describe(info *debug.BuildInfo) string { return describeBuild(source, info) }

func describeBuild(base string, info *debug.BuildInfo) string {
	// A program that embeds the gateway has tags and commits of its own.
	if info == nil || info.Main.Path != "gongji" {
		return base
	}
	if tag, ok := strings.CutPrefix(info.Main.Version, "v"); ok && !strings.ContainsAny(tag, "-+") {
		return tag
	}
	if !strings.HasSuffix(base, "-dev") {
		return base
	}
	var at, commit, dirty string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.time":
			at = "." + strings.NewReplacer("-", "", ":", "", "T", "", "Z", "").Replace(s.Value)
		case s.Key == "vcs.revision":
			commit = "+" + s.Value[:min(len(s.Value), commitDigits)]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = ".dirty"
		}
	}
	return base + at + commit + dirty
}

// commitDigits is how much of a commit's name stands in a version.
const commitDigits = 12

// LogStart writes the first line of a node's log. It takes no logger, since no log level may hide that line.
func LogStart(log io.Writer, region, node string) {
	slog.New(slog.NewJSONHandler(log, nil)).Info("gateway starts", slog.String("version", String()),
		slog.String("go_version", runtime.Version()), slog.String("region", region), slog.String("node", node))
}
