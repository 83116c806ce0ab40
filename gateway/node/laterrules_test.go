//go:build integration && !race

package node_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gongji/gateway/command"
)

// TestLaterShareGetsNoGuessedOpening: today's rules have no annual share, and tomorrow's have one. In
// either order, the rules or the list without opening balances must be rejected.
func TestLaterShareGetsNoGuessedOpening(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"rules first", "list first"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			f, today := newTestbed(t, shanghai), findLastingDay()
			p := f.newNodes(shanghai, 1)[0]
			var clock movableClock
			if strings.HasSuffix(today.AddDays(1).String(), "-01") { // A benefit year may begin tomorrow.
				today = today.AddDays(1)
				clock.by.Store(int64(24 * time.Hour))
			}
			p.deps.Clock = clock.now
			startAll(t, p)
			until(t, "the newest effects version", func() bool {
				status, _ := p.askAdmin(http.MethodDelete, "/admin/v1/rules/2099-01-01")
				return status == http.StatusUnprocessableEntity
			})
			none := regexp.MustCompile(`(?m)^ *annual_share:.*\n`).ReplaceAllString(shanghaiFrom(t, today, "0.70"), "")
			if status, body := p.postRules(none, "application/yaml"); status != http.StatusOK {
				t.Fatal(status, body)
			}
			who, path := newInsured(shanghai, 11, "郑二", "6000.00"), filepath.Join(t.TempDir(), "list.csv")
			text := "name,id_number,scheme,status,balance,year_opening\n郑二," + who.IDNumber + ",310,1,6000.00,"
			f.require(os.WriteFile(path, []byte(text), 0o600))
			var out strings.Builder
			program, url := command.Program{Stdout: &out, Stderr: &out}, p.serveAdmin()
			list := func() bool {
				return program.Run(t.Context(), []string{"people", "import", path, "--admin", url}) == nil
			}
			rules := func() bool {
				status, _ := p.postRules(shanghaiFrom(t, today.AddDays(1), "0.70"), "application/yaml")
				return status == http.StatusOK
			}
			first, second := rules, list
			if order == "list first" {
				first, second = list, rules
			}
			if !first() {
				t.Fatalf("the first step has failed: %s", &out)
			}
			if second() {
				books, _ := json.Marshal(p.readBooks().Accounts)
				t.Errorf("tomorrow's quota is 70 %% of a guess: %s\n%s", books, &out)
			}
			f.require(os.WriteFile(path, []byte(text+"1000.00"), 0o600))
			if !list() || !rules() {
				t.Errorf("the opening balance has not ended the refusal: %s", &out)
			}
		})
	}
}

// TestOwnOpeningOfTheStoreAllowsAShare: in the year after its import, an account's opening balance is exact.
func TestOwnOpeningOfTheStoreAllowsAShare(t *testing.T) {
	t.Parallel()
	today, who := findLastingDay(), newInsured(shanghai, 11, "郑二", "6000.00")
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1, who)[0]
	var clock movableClock
	p.deps.Clock = clock.now
	startAll(t, p)
	none := regexp.MustCompile(`(?m)^ *annual_share:.*\n`).ReplaceAllString(shanghaiFrom(t, today, "0.70"), "")
	until(t, "the rules have no share", func() bool {
		status, _ := p.postRules(none, "application/yaml")
		return status == http.StatusOK
	})
	until(t, "the account is there", func() bool { return len(p.readBooks().Accounts) == 1 })
	p.moveClock(&clock, 366*24*time.Hour, nil)
	path := filepath.Join(t.TempDir(), "list.csv") // This list brings the account into the new year.
	list := "name,id_number,scheme,status,balance\n郑二," + who.IDNumber + ",310,1,6000.00"
	f.require(os.WriteFile(path, []byte(list), 0o600))
	program := command.Program{Stdout: t.Output(), Stderr: t.Output()}
	f.require(program.Run(t.Context(), []string{"people", "import", path, "--admin", p.serveAdmin()}))
	share := shanghaiFrom(t, today.AddDays(367), "0.70")
	if status, body := p.postRules(share, "application/yaml"); status != http.StatusOK {
		t.Error(status, body)
	}
}
