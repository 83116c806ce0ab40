//go:build integration && !race

package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
)

// oldSystem has 1,100 bindings between its people. Its final export lacks one, adds one, and changes all others.
type oldSystem []config.Person

const oldBindings = 1100

func (o oldSystem) export(day string, isFinal bool) string {
	var text strings.Builder
	text.WriteString("payer_name,payer_id_number,beneficiary_name,beneficiary_id_number,relation,consent_reference," +
		"valid_from,as_of,status,annual_limit,wallet_left,used_year\n")
	for i := range oldBindings + 1 {
		status, limit, left, used := "active", "100.00", "10.00", "1.00"
		switch {
		case !isFinal && i == oldBindings, isFinal && i == 7:
			continue
		case !isFinal:
		case i >= 400 && i < 450:
			limit = ""
		case i >= 500 && i < 520:
			status, limit = "ended", ""
		case i == 600, i == 900:
			left = fmt.Sprint(10+i/100, ".00")
		default:
			used = "3.00"
		}
		payer, kin := o[i%len(o)], o[(i+1+i/len(o))%len(o)]
		fmt.Fprintf(&text, "郑一,%s,郑一,%s,sibling,CN-%d,2020-01-01,%s,%s,%s,%s,%s\n",
			payer.IDNumber, kin.IDNumber, i, day, status, limit, left, used)
	}
	return text.String()
}

// intercept lets a test change or stop the commands' calls. change returns the body to send, or nil to reject the call.
func (d *importDesk) intercept(change func(path string, body []byte) []byte) func() {
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		if body = change(q.URL.Path, body); body == nil && q.Method == http.MethodPost {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		q.Body = io.NopCloser(bytes.NewReader(body))
		d.node.Admin().ServeHTTP(w, q)
	}))
	direct := d.url
	d.url = front.URL
	return func() {
		front.Close()
		d.url = direct
	}
}

// TestOneApprovalCoversACorrectedFile: the request says what 1,099 corrections end, remove and
// raise. The approval outlasts an interruption, and an approval with understated sums changes nothing that they hide.
func TestOneApprovalCoversACorrectedFile(t *testing.T) {
	t.Parallel()
	var old oldSystem
	for i := range 110 {
		old = append(old, newInsured(shanghai, 10+i, "郑一", "1000.00"))
	}
	d, day := newImportDesk(t, old...), findLastingDay().String()
	const correct = "grants import FILE --correct --reason early"
	first, final := old.export(day, false), old.export(day, true)
	d.approvePrinted(d.run("grants import FILE", first, command.ErrWaits, "waits"), "count 1100, in wallets ¥11000.00")
	d.run("grants import FILE", first, nil, "1100, wallet_left 11000.00")

	out := d.run(correct, final, command.ErrWaits, "imported grants that this file lacks: 1, including CN-7.")
	d.checkCorrectionSummary(approvalPattern.FindStringSubmatch(out)[1])
	d.approvePrinted(out)
	restore := d.intercept(func(_ string, body []byte) []byte {
		if bytes.Contains(body, []byte(`"import_id"`)) && bytes.Contains(body, []byte(`"part":2`)) {
			return nil
		}
		return body
	})
	d.run(correct, final, command.ErrRefused, "500, wallet_left")
	restore()
	d.run(correct, final, nil, "599, wallet_left")
	result, err := os.ReadFile(filepath.Join(d.f.dir, "list.csv.result.csv"))
	if err != nil || !strings.Contains(string(result), "\n0,CN-7,,,absent,g-310000-") {
		t.Errorf("the result file does not name the absent grant: %v", err)
	}
	d.run("alarms list", "", command.ErrDoubtful, "correction_incomplete")
	if out = d.run(correct+" --dry-run", final, nil, "1080, wallet_left"); strings.Contains(out, "→") {
		t.Errorf("changes are left:\n%s", out)
	}

	// The requester hides that the next file ends grants, and the second operator believes it.
	t.Cleanup(d.intercept(func(_ string, body []byte) []byte {
		return bytes.ReplaceAll(body, []byte(`"kind":"grant_ended"`), []byte(`"kind":"as_of"`))
	}))
	final = strings.ReplaceAll(final, "active", "ended")
	d.approvePrinted(d.run(correct, final, command.ErrWaits, "waits"), "grants that end: 0")
	d.run(correct, final, command.ErrRefused, "The approval does not cover this change")
	d.run(correct+" --dry-run", final, nil, "Grants that end permanently: 1080")
}

func (d *importDesk) checkCorrectionSummary(id string) {
	var shown admin.Act
	d.f.require(json.Unmarshal(d.want(d.people["wang"], http.MethodGet, "/admin/v1/acts/"+id, "", http.StatusOK), &shown))
	s := shown.Summary
	for i, want := range []string{
		"Grants that end permanently: 20", "Limits that are removed: 50", "Wallets that rise: 2, by ¥15.00 in all",
		"New rows, whose wallets rise from zero: 1, by ¥10.00 in all",
		"Used amounts of the year that rise: 1028, by ¥2057.00 in all",
		"Used annual quotas that rise: 1028, by ¥2057.00 in all", "Corrected rows in all: 1099",
		"All changes of wallets, up or down: ¥25.00",
		"WARNING: imported grants that this file lacks: 1, including CN-7.",
	} {
		if !strings.HasPrefix(s.Facts[i].EN, want) {
			d.t.Errorf("fact %d is %q, want %q", i, s.Facts[i].EN, want)
		}
	}
	for at, want := range map[int]string{
		19: "CN-519：绑定状态 有效 → 已终止，年度限额 100.00 → 无", 20: "CN-400：年度限额 100.00 → 无",
		70: "CN-900：钱包余额 10.00 → 19.00", 71: "CN-600：钱包余额 10.00 → 16.00",
	} {
		if s.Items[at].ZH != want {
			d.t.Errorf("example %d is %q, want %q", at, s.Items[at].ZH, want)
		}
	}
	if s.Sum != "25.00" {
		d.t.Errorf("the wallets change by 25.00, but the request shows %s", s.Sum)
	}
}
