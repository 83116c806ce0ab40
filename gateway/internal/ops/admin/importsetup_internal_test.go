package admin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
)

// TestApproversAreImportedFirst: only two officers precede the plan, so they must be its approvers. Nobody takes
// those places while the plan cannot be read.
func TestApproversAreImportedFirst(t *testing.T) {
	t.Parallel()
	officers := make([]admin.Enrollment, 4)
	for i, name := range []string{"chen", "lin", "zhou", "wu"} {
		officers[i].Registration.Name = name
	}
	for plan, want := range map[string]string{
		`{"approvals": [{"name": "chen"}, {"name": "lin"}]}`:                 "chen lin zhou wu",
		`{"approvals": [{"name": "zhou"}, {"name": "chen"}]}`:                "chen zhou lin wu",
		`{"approvals": [{"name": "wu"}, {"name": "lin"}, {"name": "zhou"}]}`: "lin zhou wu chen",
		`{"approvals": [{"name": "wu"}, {"name": "stranger"}]}`:              "wu chen lin zhou",
		`{"approvals": [`: "",
	} {
		file := filepath.Join(t.TempDir(), "setup.json")
		if err := os.WriteFile(file, []byte(plan), 0o600); err != nil {
			t.Fatal(err)
		}
		ordered, err := putApproversFirst(officers, file)
		names := make([]string, len(ordered))
		for i := range ordered {
			names[i] = ordered[i].Registration.Name
		}
		if got := strings.Join(names, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%s gives the order %q: %v", plan, got, err)
		}
	}
}
