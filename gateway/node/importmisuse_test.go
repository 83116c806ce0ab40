//go:build integration && !race

package node_test

import (
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
)

// TestApprovalOfGrantsAdmitsNoPeople: the second operator has approved an import of grants, so no account
// may be opened with it.
func TestApprovalOfGrantsAdmitsNoPeople(t *testing.T) {
	t.Parallel()
	d, stranger := newImportDesk(t), newInsured(shanghai, 7, "郑七", "0.00")
	body, err := json.Marshal(config.People{People: []config.Person{stranger}})
	digest := emm.New().Sum(body)
	parts, failed := json.Marshal(admin.GrantImport{
		Parts: []admin.GrantImportPart{{Digest: hex.EncodeToString(digest[:]), Rows: 1}},
	})
	li := d.people["li"]
	var state admin.GrantImportState
	d.f.require(err, failed,
		json.Unmarshal(d.want(li, http.MethodPost, admin.GrantImportsPath, string(parts), http.StatusOK), &state))
	d.approve(d.people["wang"], state.Act.ID, state.Act.Digest)
	status, _ := d.callAs(li, http.MethodPost, "/admin/v1/people?import_id="+state.ImportID, string(body))
	if status != http.StatusForbidden || d.hasAccount(stranger) {
		t.Errorf("status %d, and the account exists: %t", status, d.hasAccount(stranger))
	}
}

// TestApprovedInstitutionsAreThoseShown: a list that waits while another one removes an institution must
// not add it again, because the second operator has not seen that change.
func TestApprovedInstitutionsAreThoseShown(t *testing.T) {
	t.Parallel()
	const head, line = "code,name,kind,purposes,action\n", "institutions import FILE"
	const first, second = "H1,甲医院,医院,门诊,新增\n", "H2,乙医院,医院,门诊,新增\n"
	d := newImportDesk(t)
	importList := func(rows string) {
		d.approvePrinted(d.run(line, head+rows, command.ErrWaits, "waits"))
		d.run(line, head+rows, nil, "")
	}
	importList(first)
	waiting := d.run(line, head+first+second, command.ErrWaits, "waits")
	importList("H1,,,,删除\n")
	d.approvePrinted(waiting, "removed 0, changed 0, added 1", `H2: + "乙医院"`)
	entry := func(code, name string) admin.Institution {
		return admin.Institution{Code: code, Name: name, Kind: "hospital", Purposes: []string{"outpatient"}}
	}
	body, err := json.Marshal(admin.InstitutionImport{Put: []admin.Institution{entry("H1", "甲医院"), entry("H2", "乙医院")}})
	d.f.require(err)
	d.callAs(d.people["li"], http.MethodPost, "/admin/v1/institutions", string(body)) // It may wait for a new approval.
	if table := d.run("institutions list", "", nil, ""); strings.Contains(table, "H1") {
		t.Errorf("the removed institution is back:\n%s", table)
	}
}
