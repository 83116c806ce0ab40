// Package sandbox provides the test bills of `testnet --sandbox`. There is one patient for each outcome that a platform
// must handle. docs/sandbox.md lists them.
//
// The gateway has no special code for the sandbox. Each patient has one payer, whose account, grant or core system
// causes the outcome.
package sandbox

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"gongji/testnet/narrate"
	"gongji/testnet/topology"
)

const (
	beijing  = "110000"
	shanghai = "310000" // has a limit for one outpatient visit
	fuzhou   = "350100" // has a retained floor
)

// CoreRegion is the region whose accounts a Sandbox keeps.
const CoreRegion = fuzhou

// plenty is a balance whose quota lasts for a hundred million bills.
const plenty = "100000000000.00"

// fullWallet lasts for more than a million bills.
const fullWallet = "1000000000.00"

const allOrNothing = `"allow_partial":false`

// bill is one outcome, and what leads to it.
type bill struct {
	id, patientName string
	adds            string // what the request must have beside the patient
	outcome         string

	payerHome          string // Beijing if empty; CoreRegion with a fault
	balance, opening   string // of the payer; plenty if empty
	perPayment, annual string // limits of the grant
	monthly            string
	wallet             bool   // the grant is a wallet
	topUp              string // the wallet's first amount, if it has one
	ownAccount         bool   // the patient has money in an account of their own
	unbound            bool   // there is no grant
	payerDied          bool
	suspended          bool
	fault              fault

	patient, payer topology.Person
}

// outcomes are the bills without their people. Identity numbers follow from the places, and integrators' tests have
// them: a new bill goes to the end.
var outcomes = []bill{
	{id: "paid", patientName: "沙成功", outcome: "全额支付 paid in full"},
	{id: "partly_paid", patientName: "沙部分", outcome: "部分支付 100.00 is paid", perPayment: "100.00"},
	{id: "balance_insufficient", patientName: "沙余额", outcome: "拒付 declined", balance: "0.00"},
	{id: "annual_quota", patientName: "沙额度", outcome: "拒付 declined", opening: "0.00"},
	{id: "retained_floor", patientName: "沙留存", outcome: "拒付 declined", payerHome: fuzhou, balance: "2000.00"},
	{id: "visit_limit", patientName: "沙单次", outcome: "拒付 declined", adds: allOrNothing, payerHome: shanghai},
	{id: "payment_limit", patientName: "沙单笔", outcome: "拒付 declined", adds: allOrNothing, perPayment: "100.00"},
	{id: "grant_annual_limit", patientName: "沙年限", outcome: "拒付 declined", adds: allOrNothing, annual: "100.00"},
	{id: "grant_not_active", patientName: "沙暂停", outcome: "拒付 declined", suspended: true},
	{id: "payer_region_away", patientName: "沙失联", outcome: "拒付 declined, region_unreachable", fault: payerAway},
	{id: "patient_region_away", patientName: "沙离线", outcome: "报错 502, region_unreachable", fault: patientAway},
	{id: "late_answer", patientName: "沙延迟", outcome: "延迟扣款 capturing, later captured", fault: lateCapture},
	{id: "expiry", patientName: "沙过期", outcome: "不确认则过期 expires undecided", adds: `"decide_within_seconds":5`},
	{id: "failed_refund", patientName: "沙退款", outcome: "退费失败 paid, and refunds fail", fault: refusedRefund},
	{id: "shortfall", patientName: "沙短款", outcome: "扣款失败 held, and nothing is taken", fault: refusedCapture},
	{id: "no_active_grant", patientName: "沙无权", outcome: "拒付 declined", unbound: true},
	{id: "payer_died", patientName: "沙终止", outcome: "拒付 declined, no_active_grant", payerDied: true},
	{id: "grant_monthly_limit", patientName: "沙月限", outcome: "拒付 declined", adds: allOrNothing, monthly: "100.00"},
	{id: "wallet_empty", patientName: "沙用完", outcome: "拒付 declined, balance_insufficient", wallet: true},
	{id: "wallet_first", patientName: "沙优先", outcome: "钱包支付 paid", wallet: true, topUp: fullWallet, ownAccount: true},
	{id: "own_account_first", patientName: "沙本人", outcome: "报错 422", ownAccount: true},
	{id: "suspense_refund", patientName: "沙挂账", outcome: "退费挂账 paid, and refunds go to suspense", fault: closedAccount},
}

// newPerson returns a resident without an account. Nobody else in the testnet comes from these districts.
func newPerson(name, home, birth string, place int) topology.Person {
	district := map[string]string{beijing: "110107", shanghai: "310109", fuzhou: "350121"}[home]
	return topology.Person{
		IDNumber: topology.IdentityNumber(district, birth, place+1), Name: name, Region: home,
		Scheme: topology.Resident, Status: topology.StatusNormal, Balance: "0.00", YearOpening: "0.00",
	}
}

// bills are the outcomes with their people.
func bills() []bill {
	all := make([]bill, len(outcomes))
	for i, b := range outcomes {
		home := shanghai
		if b.fault == patientAway {
			home = CoreRegion
		}
		if b.fault != noFault {
			b.payerHome = CoreRegion
		}
		b.patient = newPerson(b.patientName, home, "19500101", i)
		b.payer = newPerson("沙共济", cmp.Or(b.payerHome, beijing), "19800101", i)
		b.payer.Scheme = topology.Employee
		b.payer.Balance, b.payer.YearOpening = cmp.Or(b.balance, plenty), cmp.Or(b.opening, plenty)
		if b.ownAccount {
			b.patient.Scheme, b.patient.Balance, b.patient.YearOpening = topology.Employee, "1000.00", "1000.00"
		}
		all[i] = b
	}
	return all
}

// People are the patients and payers of all bills. Every call returns the same.
func People() []topology.Person {
	var people []topology.Person
	for _, b := range bills() {
		people = append(people, b.patient, b.payer)
	}
	return people
}

// Print writes where the bills are sent, and a line for each.
func Print(w io.Writer, session topology.Session) error {
	var text strings.Builder
	t := narrate.Of(w)
	text.WriteString(t.Text("\n── Sandbox 沙箱: the patient decides the outcome 患者决定结果 (docs/sandbox.md)\n"))
	if visit, ok := session.Region(shanghai); ok && len(visit.Nodes) > 0 {
		text.WriteString(t.Sprintf("POST %s/v1/payments: hospital H31000000001, outpatient, 600.00\n\n", visit.Nodes[0].API))
	}
	for _, b := range bills() {
		fmt.Fprintf(&text, "  %-21s %s %s %s  %s\n", b.id, b.patient.IDNumber, b.patient.Name, b.patient.Region,
			strings.TrimSuffix(b.outcome+" ← "+b.adds, " ← "))
	}
	_, err := io.WriteString(w, text.String())
	return err
}
