//go:build integration && !race

package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
)

const correctFile = "grants import FILE --correct --reason early"

// family is a payer with 1,000.00, and two relatives.
type family struct {
	*importDesk

	kin []config.Person
	day string
}

func newFamilyDesk(t *testing.T) *family {
	t.Helper()
	var kin []config.Person
	for i := range 3 {
		kin = append(kin, newInsured(shanghai, 10+i, "郑一", "1000.00"))
	}
	return &family{newImportDesk(t, kin...), kin, findLastingDay().String()}
}

// file has one row for each relative, with its status, annual_limit, wallet_left and used_year.
func (f *family) file(values ...string) string {
	text := "payer_name,payer_id_number,beneficiary_name,beneficiary_id_number,relation,consent_reference," +
		"valid_from,as_of,status,annual_limit,wallet_left,used_year\n"
	for i, v := range values {
		text += fmt.Sprintf("郑一,%s,郑一,%s,sibling,CN-%d,2020-01-01,%s,%s\n",
			f.kin[0].IDNumber, f.kin[i+1].IDNumber, i, f.day, v)
	}
	return text
}

func (d *importDesk) importApproved(file string) {
	d.t.Helper()
	d.approvePrinted(d.run("grants import FILE", file, command.ErrWaits, "waits"))
	d.run("grants import FILE", file, nil, "")
}

// TestLargeApprovalEndsWithAnotherCorrection: one urgent row is corrected first, so the request is outdated. A
// rejected row is no reason for a third approval.
func TestLargeApprovalEndsWithAnotherCorrection(t *testing.T) {
	t.Parallel()
	var old oldSystem
	for i := range 110 {
		old = append(old, newInsured(shanghai, 10+i, "郑一", "1000.00"))
	}
	d, day := newImportDesk(t, old...), findLastingDay().String()
	d.importApproved(old.export(day, false))
	final := strings.Replace(old.export(day, true), ",19.00,", ",9000.00,", 1)
	d.approvePrinted(d.run(correctFile, final, command.ErrWaits, "waits"), "has rejected 1 rows")
	lines := strings.SplitAfter(final, "\n")
	urgent := lines[0] + lines[505]
	d.approvePrinted(d.run(correctFile, urgent, command.ErrWaits, "waits"), "grants that end: 1,")
	d.run(correctFile, urgent, nil, "")
	d.approvePrinted(d.run(correctFile, final, command.ErrWaits, "waits"), "grants that end: 19,")
	d.run(correctFile, final, command.ErrRefused, "1097, wallet_left")
	d.run(correctFile, final, command.ErrRefused, "the wallet's remainder")
}

// TestOneApprovalMovesAWallet: the right file ends one binding, and has its wallet under a new one.
func TestOneApprovalMovesAWallet(t *testing.T) {
	t.Parallel()
	f := newFamilyDesk(t)
	f.importApproved(f.file("active,100.00,600.00,0.00"))
	final := f.file("ended,100.00,0.00,0.00", "active,100.00,600.00,0.00")
	f.approvePrinted(f.run(correctFile, final, command.ErrWaits, "waits"))
	f.run(correctFile, final, nil, "")
}

// TestRequestWarnsOfAnExcess: the old system has paid more than the right limit.
func TestRequestWarnsOfAnExcess(t *testing.T) {
	t.Parallel()
	f := newFamilyDesk(t)
	f.importApproved(f.file("active,100.00,10.00,0.00"))
	f.approvePrinted(f.run(correctFile, f.file("active,50.00,10.00,60.00"), command.ErrWaits, "waits"),
		"1 rows have already paid beyond their new limits")
}

// TestRequestShowsNoWalletOfAnEndedRow: a new row that has ended gets no grant and no wallet.
func TestRequestShowsNoWalletOfAnEndedRow(t *testing.T) {
	t.Parallel()
	f := newFamilyDesk(t)
	f.importApproved(f.file("active,100.00,10.00,0.00"))
	out := f.run(correctFile, f.file("active,100.00,10.00,0.00", "ended,100.00,900.00,0.00"), command.ErrWaits, "waits")
	if strings.Contains(out, "¥900.00") || !strings.Contains(out, "New rows") {
		t.Errorf("no wallet is made, but the request says:\n%s", out)
	}
}

// TestInterruptedCorrectionIsOpenWork: two operators have agreed that a binding has ended, but it still pays.
func TestInterruptedCorrectionIsOpenWork(t *testing.T) {
	t.Parallel()
	f := newFamilyDesk(t)
	f.importApproved(f.file("active,100.00,10.00,0.00"))
	final := f.file("ended,100.00,10.00,0.00")
	f.approvePrinted(f.run(correctFile, final, command.ErrWaits, "waits"), "grants that end: 1")
	restore := f.intercept(func(_ string, body []byte) []byte {
		if strings.Contains(string(body), `"import_id"`) {
			return nil
		}
		return body
	})
	f.run(correctFile, final, command.ErrRefused, "not_sent")
	restore()
	f.run("alarms list", "", command.ErrDoubtful, "correction_pending")
	f.run(correctFile, final, nil, "")
	f.run("alarms list", "", nil, "")
}

// TestCorrectionUnderAnOlderLeader: during an upgrade, a new node relays the dry run to a leader of release
// 0.5.0, whose results have change, but neither key nor planned.
func TestCorrectionUnderAnOlderLeader(t *testing.T) {
	t.Parallel()
	f := newFamilyDesk(t)
	f.importApproved(f.file("active,100.00,10.00,0.00"))
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != admin.GrantRowsPath {
			f.node.Admin().ServeHTTP(w, q)
			return
		}
		answer, out := httptest.NewRecorder(), admin.GrantResults{}
		f.node.Admin().ServeHTTP(answer, q)
		_ = json.Unmarshal(answer.Body.Bytes(), &out)
		for i := range out.Results {
			out.Results[i].Key, out.Results[i].Planned = "", nil
		}
		_ = json.NewEncoder(w).Encode(out)
	}))
	defer front.Close()
	f.url = front.URL
	f.run(correctFile, f.file("ended,100.00,10.00,0.00"), command.ErrRefused, "")
	acts := f.want(f.people["li"], http.MethodGet, "/admin/v1/work", "", http.StatusOK)
	if bytes.Contains(acts, []byte("correct")) {
		t.Errorf("the command has requested an approval: %s", acts)
	}
}

// TestOldApprovalReinstatesNobody: the approved change of a list was one person's scheme. Another person of that
// list is suspended later, and the first file is sent again.
func TestOldApprovalReinstatesNobody(t *testing.T) {
	t.Parallel()
	a, b := newInsured(shanghai, 10, "郑一", "1000.00"), newInsured(shanghai, 11, "郑一", "1000.00")
	d := newImportDesk(t, a, b)
	const line, head = "people import FILE", "name,id_number,scheme,status,balance\n"
	first := head + "郑一," + a.IDNumber + ",390,1,0.00\n郑一," + b.IDNumber + ",310,1,1000.00\n"
	d.approvePrinted(d.run(line, first, command.ErrWaits, "waits"), "other changes of the scheme: 1")
	d.run(line, first, nil, "imported 2 persons")
	second := head + "郑一," + b.IDNumber + ",310,2,1000.00\n"
	d.approvePrinted(d.run(line, second, command.ErrWaits, "waits"), "insurance stops: 1")
	d.run(line, second, nil, "imported 1 persons")
	d.approvePrinted(d.run(line, first, command.ErrWaits, "waits"), "insured again: 1")
}
