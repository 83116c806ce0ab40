// Package alarmkind is the table of alarms: the problems that the gateway cannot resolve by itself. The ledger, the
// metrics, the admin API, the console and the manual all take their alarms from it.
//
// To add an alarm, add a row to the file of its group and run
//
//	go generate ./gateway/internal/fsm/alarmkind
//
// This updates the console and the manual, and writes the alarm's constant, such as ledger.AlarmRoundStalled for
// round_stalled. Then raise the alarm with that constant. Its rare cases, which only the manual shows, go into
// testdata/notes.md and testdata/notes.zh-CN.md.
//
// A new money alarm needs a new effects version. Apply stores money alarms, so all nodes must raise them for the same
// entries. Raise it only when that version is in force (docs/adr/0009-record-codec.md). The same is true of a leader
// that proposes ledger.RaiseAlarm for a new kind that is not a money alarm, because older nodes would store it. Never
// change the Name or Money of a released row, and never remove one.
package alarmkind

//go:generate go test . -count=1 -run ^TestGeneratedFilesAreCurrent$ -rewrite

import "gongji/internal/bilingual"

func say(en, zh string) bilingual.Text { return bilingual.Text{EN: en, ZH: zh} }

// Kind is one row of the table.
type Kind struct {
	Name string // in the state, the metrics, the audit log and the admin API
	// Money is true for an alarm that is stored and stays open until it is resolved. Others are only counted and audited.
	Money bool
	// Command shows the details to an operator, and may be empty. In it, {id} stands for the alarm's ID, and {period} for
	// what follows the slash in the ID.
	Command string
	Label   bilingual.Text // a few words for the console
	ID      bilingual.Text // what the alarm's ID names
	// Cause says what has happened, and Action says what operators do next. For a money alarm they are plain text,
	// because the admin API returns them.
	Cause, Action bilingual.Text
}

// Group is a section of the manual.
type Group struct {
	Title bilingual.Text
	Intro bilingual.Text // optional Markdown
	Kinds []Kind
}

const (
	showPayment  = "gateway payment show {id} --reason TEXT"
	showClearing = "gateway clearing show"
)

// Groups is the table. It must not be modified.
var Groups = []Group{
	{Title: say("Payments and holds", "支付和冻结"), Kinds: paymentKinds},
	{Title: say("Refunds", "退费"), Kinds: refundKinds},
	{
		Title: say("Recovery after a restore", "还原后的恢复处理"), Kinds: recoveryKinds,
	},
	{
		Title: say("Reconciliation and clearing", "对账和清算"), Kinds: clearingKinds,
		Intro: say(
			"**Do not pay a clearing round that has an alarm whose name begins with `round_`.**",
			"**清算批次有名称以 `round_` 开头的告警时，不要付款。**"),
	},
	{
		Title: say("Premiums", "保费"), Kinds: premiumKinds,
		Intro: say(
			"A *mandate* is a standing instruction to pay a person's premium.", "**代缴委托**是为某人缴纳保费的长期指令。"),
	},
	{Title: say("Links, members and keys", "链路、成员和密钥"), Kinds: stateKinds},
}

// All returns all rows, in the order of the manual.
func All() []Kind {
	var all []Kind
	for _, g := range Groups {
		all = append(all, g.Kinds...)
	}
	return all
}

// Names returns the names of all rows.
func Names() []string {
	var names []string
	for _, k := range All() {
		names = append(names, k.Name)
	}
	return names
}

// Find returns the row with a name. A newer node may raise a kind that is not in the table. Such a kind is a money
// alarm with general texts.
func Find(name string) Kind {
	for _, g := range Groups {
		for i := range g.Kinds {
			if g.Kinds[i].Name == name {
				return g.Kinds[i]
			}
		}
	}
	return Kind{
		Name: name, Money: true,
		Cause: say("The gateway found a problem with money: "+name+".", "网关发现资金异常："+name+"。"),
		Action: say(
			"Look up this kind of alarm in docs/reference/alarms.md, and check the money before you pay anything.",
			"请在 docs/reference/alarms.zh-CN.md 中查阅该类告警，核实资金后再付款。"),
	}
}
