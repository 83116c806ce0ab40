package command_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"gongji/gateway/config"
)

const (
	createWrong      = "region create @wrong.yaml --dir @n1"
	institutionsHead = "机构代码,机构名称,机构类型,用途\n"
)

// ownRules returns rules that are no longer the sample.
func ownRules(t *testing.T, code string) string {
	t.Helper()
	return strings.ReplaceAll(builtInRules(t, code, "", ""), "示例", "第一")
}

// TestRegionFileLeavesNothingToChance: an omitted line that decides about money is an error, and so is a place
// for the keys or the backup that would be on the node's own disk.
func TestRegionFileLeavesNothingToChance(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	f.write("sample.yaml", builtInRules(t, "110000", "", ""))
	f.write("invalid.yaml", "region: 1")
	f.write("tuning.yaml", "tuning: {resident_mib: 256}\n")
	f.write("rest.yaml", "adapter: {kind: rest, rest: {url: 'http://127.0.0.1:1'}}\n")
	for _, c := range [][3]string{
		{"core: embedded\n", "", "set core to the file"},
		{"core: embedded", "core: tuning.yaml", "set adapter.kind"},
		{"rules: sample\n", "", "set rules to the file"},
		{"rules: sample", "rules: sample.yaml", "is still the sample"},
		{"rules: sample", "rules: invalid.yaml", "the rules are invalid"},
		{"core: embedded", "core: rest.yaml", "sample is only for a trial"},
		{", institutions: all", "", "institutions"},
		{"[payments]", "[payments, grants]", "different platforms"},
		{"safe: safe", "safe: safe\napprove_imports: false", "unknown key"},
		{"safe: safe", "safe: usb/110000", "usb does not exist: mount"},
		{"safe: safe", "safe: $SAFE", "line 4: safe: variables"},
		{"safe: safe", "safe: backup/safe", "outside the node's folder and the backup"},
		{"target: backup", "target: nas", "nas does not exist: mount"},
		{"target: backup", "target: n1/backup", "backup.target must be outside"},
		{"target: backup", "target: 's3:/bucket'", "is read as a path on this machine"},
		{"safe: safe", "safe: safe\n---", "everything after this line"},
	} {
		f.copyChanged("region.yaml", "wrong.yaml", c[0], c[1])
		f.mustRefuse(createWrong, c[2])
	}
	f.copyChanged("region.yaml", "wrong.yaml", "safe: safe", "safe: safe\ncore_sample: 刘洋")
	if said, err := f.want(createWrong, "line 5"); err == nil || strings.Contains(said, "刘洋") {
		t.Errorf("the error quotes a person: %s", said)
	}
	if entries, err := os.ReadDir(f.path("backup")); err != nil || len(entries) > 0 {
		t.Errorf("a rejected file has written %v to the backup: %v", entries, err)
	}
}

// TestSecondRegionFromACopy: Shanghai's engineer copies Beijing's files, and corrects only what a message names.
// Beijing has not started yet.
func TestSecondRegionFromACopy(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	for _, code := range []string{"110000", "310000"} {
		f.write(code+".yaml", ownRules(t, code))
		f.write(code+".csv", institutionsHead+"H"+code+"00077,第二医院,医院,门诊\n")
	}
	f.write("region.yaml", strings.NewReplacer("rules: sample", "rules: 110000.yaml\ninstitutions: 110000.csv",
		"institutions: all", "institutions: [H11000000077]").Replace(f.read("region.yaml")))
	f.must("region create @region.yaml --dir @n1")
	safe := f.read("safe/recovery.key")

	f.must("office invite 310000 --name 上海市 --out @second" + asAuthority + f.brokers)
	f.check(os.Mkdir(f.path("backup2"), 0o700))
	f.copyChanged("region.yaml", "copy.yaml", "invite", "second")
	f.copyChanged("110000.yaml", "copied-rules.yaml", `"110000"`, `"310000"`)
	const create = "region create @copy.yaml --dir @sh1"
	for _, c := range [][3]string{
		{"give each region its own safe", "safe: safe", "safe: safe2"},
		{"has the rules of region 110000", "110000.yaml", "copied-rules.yaml"},
		{"hotline 010-12393, which is not in region 310000", "copied-rules.yaml", "310000.yaml"},
		{"outside region 310000", "110000.csv", "310000.csv"},
		{"lacks the institution H11000000077", "H11", "H31"},
		{`chosen for region "110000"`, "target: backup", "target: backup2"},
	} {
		f.mustRefuse(create, c[0])
		f.copyChanged("copy.yaml", "copy.yaml", c[1], c[2])
	}
	f.must(create)
	if f.read("safe/recovery.key") != safe {
		t.Error("Beijing's safe has changed")
	}
}

// TestSetupClearsItsFilesAway: no file in a node's folder invites a change that would have no effect. The
// rules that the officers have approved are the ones that the node imports.
func TestSetupClearsItsFilesAway(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	f.check(os.Mkdir(f.path("n1"), 0o700))
	inputs := map[string]string{
		"invite": f.read("invite"), "chen.card": f.read("chen.card"), "lin.card": f.read("lin.card"),
		"hospital.request": f.read("hospital/hospital.request"), "rules.yaml": ownRules(t, "110000"),
		"institutions.csv": institutionsHead + "H11000000077,第二医院,医院,门诊\n",
		"core.yaml":        "adapter: {kind: embedded}\nnational: {secrets_file: apps}\n", "apps": "",
		"region.yaml": strings.NewReplacer(", n2=127.0.0.1", "", ": safe", ": ../safe", ": backup", ": ../backup",
			"hospital/", "", "embedded", "core.yaml\ncore_owner: owner.connection",
			"sample", "rules.yaml\ninstitutions: institutions.csv").Replace(f.read("region.yaml")),
	}
	for name, text := range inputs {
		f.write("n1/"+name, text)
	}
	f.write("n1/owner.connection", "host=/nowhere user=owner")
	printed := f.must("region create @n1/region.yaml --dir @n1")
	f.write("n1/rules.yaml", "edited after the approval")
	node := f.start("n1", 0)
	f.admit(printedFingerprint.FindStringSubmatch(printed)[1])
	f.must("region install --dir @n1 @office/110000.reply")
	f.approve(f.invitation, lastFingerprint(printed))
	f.check(<-node.ended)

	c, err := config.Load(f.path("n1/gateway.yaml"))
	f.check(err)
	if rules, _ := os.ReadFile(c.RulesFile); string(rules) != inputs["rules.yaml"] {
		t.Errorf("the node would import %s: %.40s", c.RulesFile, rules)
	}
	entries, err := os.ReadDir(f.path("n1"))
	f.check(err)
	left := fmt.Sprint(entries)
	for name := range inputs {
		f.read("n1/used-at-setup/" + name)
	}
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		_, isInput := inputs[e.Name()]
		return isInput || e.Name() == "owner.connection"
	}) || !strings.Contains(left, "national.secrets") {
		t.Errorf("the folder has %s", left)
	}
	f.mustRefuse("region create @n1/region.yaml --dir @n1", "already has a node")
}
