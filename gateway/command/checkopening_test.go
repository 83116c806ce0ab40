//go:build integration && !race

package command_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/directorywatch"
)

// TestCheckJudgesInitialRulesOnlyAtFirst: a region may have dropped the share of its initial rules, so they do
// not count beside a stopped node that has run.
func TestCheckJudgesInitialRulesOnlyAtFirst(t *testing.T) {
	t.Parallel()
	const file, check = "110000/n1/gateway.yaml", "check --config @110000/n1/gateway.yaml"
	f, r := newFounding(t), newTrial(t)
	r.joinRegion()
	queries := strings.Replace(f.connectGuideDatabase(), "AS opening", "AS other", 1)
	r.write("110000/n1/core.connection", f.read("core.connection"))
	r.write("owner.connection", f.read("owner.connection"))
	r.write(file, regexp.MustCompile(`(?m)^adapter:.*\n( .*\n)*`).ReplaceAllString(string(r.readFile(file)), "")+queries)
	r.must("core migrate --config @" + file + " --owner @owner.connection")
	r.mustRefuse(check, "FAIL +opening")

	conf, err := config.Load(filepath.Join(r.dir, file))
	f.check(err)
	f.check(os.MkdirAll(conf.DataDir, 0o700))
	directory, err := os.ReadFile(conf.Directory.File)
	f.check(err)
	f.check(os.WriteFile(directorywatch.CopyPath(conf.DataDir), directory, 0o600))
	if printed, _ := r.want(check, "ok +core"); strings.Contains(printed, "opening balances") {
		t.Errorf("the initial rules were judged:\n%s", printed)
	}
}
