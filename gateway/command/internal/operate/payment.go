package operate

// This file has the commands that find payments and list open work.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
	"gongji/internal/bilingual"
)

// PaymentCommands are the commands of gateway payment.
type PaymentCommands struct {
	Find  paymentFind  `cmd:"" help:"Search for payments across regions. Exits with 1 if none is found."`
	Show  paymentShow  `cmd:"" help:"Show one payment with its timeline across all regions."`
	Stuck paymentStuck `cmd:"" help:"List unfinished work. Exits with 3 for overdue work or a money alarm."`
}

type paymentFind struct {
	cli.RemoteAct

	Word string `arg:"" optional:"" help:"Identity number, or any ID, such as that of a bill or request. - prompts."`

	Institution string `placeholder:"CODE" help:"Filter by institution. With --day, no search term is needed."`
	Day         string `placeholder:"YYYY-MM-DD" help:"Filter by the day of creation."`
	Amount      string `placeholder:"YUAN" help:"Filter by amount."`
	Region      string `placeholder:"CODE" help:"Visit region to query, or the two digits of its province."`
	Before      string `placeholder:"PAYMENT" help:"Show the page that follows this payment."`
}

// Run prints the payments, newest first.
func (f *paymentFind) Run(ctx context.Context, p *cli.Program) error {
	if f.Word == "-" && p.Ask != nil { // keeps the number out of the shell's history
		var err error
		if f.Word, err = p.Ask(p.Err.Text("查询内容 / search for: ")); err != nil {
			return err
		}
	}
	if f.Word == "" && (f.Institution == "" || f.Day == "") {
		return cli.UsageErrorf("specify a search term, or both --institution and --day / 请提供查询内容，或 --institution 和 --day")
	}
	found, err := cli.FetchAnswer[admin.Findings](ctx, p, f.Remote.WithReason(f.Reason), http.MethodPost,
		"/admin/v1/payments/search",
		admin.Search{
			Word: f.Word, Institution: f.Institution, Day: f.Day, Amount: f.Amount, Region: f.Region, Before: f.Before,
		})
	if err != nil {
		return err
	}
	return printFindings(p, f.OutputFlag, &found, f.Remote.NodeFlag())
}

type paymentShow struct {
	cli.RemoteAct

	ID   string `arg:"" help:"ID of the payment, or of one of its holds or refunds."`
	Open bool   `help:"Show unmasked the identities that this region stores. This is audited."`
}

// Run prints the payment.
func (s *paymentShow) Run(ctx context.Context, p *cli.Program) error {
	if search.PaymentOf(s.ID) == "" { // it may be an identity number, which stands in no address
		return cli.UsageErrorf("this is not a payment ID: search with gateway payment find / 这不是支付号，请用 gateway payment find")
	}
	id, _, _ := strings.Cut(s.ID, "/") // An alarm can name one leg of a refund.
	node, path := s.Remote.WithReason(s.Reason), "/admin/v1/payments/"+url.PathEscape(id)
	found, err := cli.GetAnswer[admin.Findings](ctx, p, node, path)
	if err != nil {
		return err
	}
	if s.Open && len(found.Payments) == 1 {
		opened, failed := cli.GetAnswer[admin.Persons](ctx, p, node, path+"/persons")
		if failed != nil {
			return failed
		}
		unmaskCase(&found.Payments[0], opened.Persons)
	}
	return printFindings(p, s.OutputFlag, &found, s.Remote.NodeFlag())
}

func unmaskCase(c *admin.Case, persons []admin.Person) {
	for _, who := range persons {
		if who.HoldID == "" {
			c.Patient.IDNumber, c.Patient.Name = who.IDNumber, who.Name
		}
		for i := range c.Payers {
			if payer := &c.Payers[i]; payer.HoldID == who.HoldID {
				payer.Person.IDNumber, payer.Person.Name = who.IDNumber, who.Name
			}
		}
	}
}

func printFindings(p *cli.Program, o cli.OutputFlag, found *admin.Findings, node string) error {
	var verdict error
	switch {
	case len(found.Payments)+len(found.Requests) > 0:
	case found.Invalid != nil && len(found.Missing) == 0 && !found.Stale:
		verdict = cli.RefuseWith("%s", "%s", bilingual.Text{EN: found.Invalid.EN, ZH: found.Invalid.ZH})
	case len(found.Missing) > 0 || found.Stale:
		verdict = cli.DoubtErrorf("no payment was found, but the search was incomplete / 未找到，但查询不完整")
	default:
		verdict = cli.RefusedErrorf("no payment was found: check the search term; only the visit region finds a " +
			"rejected request, by its bill or request ID / 未找到支付，请核对输入；被拒绝的请求只能在就医地按账单或请求编号查找")
	}
	if o.WantsJSON() {
		return errors.Join(p.EncodeJSON(found), verdict)
	}
	var b strings.Builder
	for i := range found.Payments {
		b.WriteString(formatCase(p.Out, &found.Payments[i], node) + "\n")
	}
	for i := range found.Requests {
		b.WriteString(formatRequest(p.Out, &found.Requests[i]) + "\n")
	}
	notes := noteStale(p.Out, found.Stale, found.AsOf)
	if found.Invalid != nil && errors.Is(verdict, cli.ErrDoubtful) {
		notes = append(notes, []string{"!", p.Out.SayBoth(*found.Invalid)})
	}
	for _, g := range found.Missing {
		notes = append(notes, []string{"!", p.Out.SayBoth(g.Why)})
	}
	if found.Next != "" {
		notes = append(notes, []string{"!", p.Out.Text("查看更早的支付请加 / for older payments, add") + " --before " + found.Next})
	} else if found.More {
		notes = append(notes,
			[]string{"!", p.Out.Text("仅显示最新的支付，请用 --day 缩小范围 / only the newest are shown: filter with --day")})
	}
	return errors.Join(p.Print("%s%s", b.String(), cli.FormatTable(notes)), verdict)
}

func noteStale(v cli.Voice, stale bool, at time.Time) [][]string {
	if !stale {
		return nil
	}
	return [][]string{{"!", v.Text("没有主节点，本节点数据截至 / no leader, showing this node's state as of ") + cli.BeijingTime(at)}}
}

func formatDeadline(v cli.Voice, s *admin.Step) string {
	if s.By.IsZero() {
		return "-"
	}
	if s.Overdue {
		return cli.BeijingTime(s.By) + v.Text(" 已逾期 overdue")
	}
	return cli.BeijingTime(s.By)
}

// explainStep lists cause, remedy and commands. The commands have the flags that they require, and call the same node.
// node is the result of cli.Remote.NodeFlag.
func explainStep(v cli.Voice, s *admin.Step, node string) [][]string {
	rows := v.SayRows("", s.Cause.EN+" → "+s.What.EN, s.Cause.ZH+" → "+s.What.ZH)
	commands := []string{s.Settle, s.Command}
	if s.Code == ledger.AlarmCoreLacks { // A settled item is never repaired, so that is the last resort.
		slices.Reverse(commands)
	}
	for _, command := range commands {
		if command != "" {
			rows = append(rows, []string{"", "$ " + command + " " + node})
		}
	}
	for _, o := range s.Offers {
		if !strings.HasPrefix(o.Command, "gateway acts ") { // scripts read these lines, which end with the digest
			o.Command += " --reason TEXT " + node
		}
		rows = append(rows, []string{"", "$ " + o.Command})
	}
	return rows
}

func listTrailRows(v cli.Voice, t *admin.Trail) [][]string {
	if t == nil {
		return nil
	}
	var rows [][]string
	for _, m := range t.Movements {
		rows = append(rows, v.SayRows(v.Text("业务日 day"), m.What.EN, m.What.ZH)...)
	}
	for _, r := range t.Rounds {
		rows = append(rows, v.SayRows(v.Text("清算 clearing"), r.What.EN, r.What.ZH)...)
		for _, step := range r.Steps {
			rows = append(rows, v.SayRows("", step.EN, step.ZH)...)
		}
	}
	return rows
}

func listResultRows(v cli.Voice, r *admin.Result) [][]string {
	if r.Result == "" { // a node of 0.6.0 has responded
		return nil
	}
	return append(v.SayRows(v.Text("结果 result"), r.Title.EN, r.Title.ZH), v.SayRows("", r.Message.EN, r.Message.ZH)...)
}

func formatRequest(v cli.Voice, r *admin.ClosedRequest) string {
	return cli.FormatTable(append(listResultRows(v, &r.Result),
		[]string{v.Text("请求 request"), r.Result.RequestID + " (" + r.Platform + ")  " + cli.BeijingTime(r.Created)},
		[]string{v.Text("单据 bill"), r.BillID + " (" + r.Institution + ")"},
		[]string{v.Text("资金 money"), v.Text("该请求未形成支付，未扣款。 / The request created no payment, so no account was debited.")},
	))
}

func formatCase(v cli.Voice, c *admin.Case, node string) string {
	rows := [][]string{
		{v.Text("支付 payment"), fmt.Sprintf("%s  %s  ¥%s  %s", c.PaymentID, c.Status, c.Amount, cli.BeijingTime(c.Created))},
		{v.Text("单据 bill"), v.Sprintf("%s  visit %s  at %s (%s)", cmp.Or(c.BillID, "?"), c.VisitID, c.Institution, c.Origin)},
		{v.Text("患者 patient"), fmt.Sprintf("%s %s (%s)", c.Patient.Name, c.Patient.IDNumber, c.Patient.Region)},
	}
	for _, x := range c.Payers {
		rows = append(rows,
			[]string{v.Text("共济人 payer"), strings.TrimSpace(v.Sprintf("%s %s (%s)  %s  origin: %s, home: %s %s",
				x.Person.Name, x.Person.IDNumber, x.Person.Region, x.HoldID, cmp.Or(x.AtOrigin, "?"), cmp.Or(x.AtHome, "?"),
				x.Code))})
	}
	rows = slices.Concat(listResultRows(v, &c.Result), rows, v.SayRows(v.Text("资金 money"), c.Summary.EN, c.Summary.ZH),
		v.SayRows(v.Text("医院 hospital"), c.Told.Words.EN, c.Told.Words.ZH))
	if c.Next == nil {
		rows = append(rows, []string{v.Text("下一步 next"), v.Text("无已知待办 / no known action is needed")})
	} else {
		rows = append(rows,
			[]string{v.Text("下一步 next"), v.SayBoth(c.Next.Who) + v.Text(", 期限 by ") + formatDeadline(v, c.Next)})
		rows = append(rows, explainStep(v, c.Next, node)...)
	}
	rows = append(rows, listTrailRows(v, c.Trail)...)
	for _, g := range c.Missing {
		rows = append(rows, []string{v.Text("缺失 missing"), v.SayBoth(g.Why)})
	}
	var events [][]string
	for _, e := range c.Timeline {
		if e.ToState != "" {
			e.What += " → " + e.ToState
		}
		if e.Verified != nil && !*e.Verified {
			e.What += v.Text(" (签名无效 / invalid signature)")
		}
		events = append(events, []string{"", e.Time, e.Region, e.What})
	}
	return cli.FormatTable(rows) + cli.FormatTable(events)
}

type paymentStuck struct {
	cli.RemoteList
	cli.ReasonFlag

	Overdue bool `help:"Leave out what is still within its time, except money alarms."`
}

// Run prints the open work.
func (s *paymentStuck) Run(ctx context.Context, p *cli.Program) error {
	work, err := cli.GetAnswer[admin.Work](ctx, p, s.Remote.WithReason(s.Reason),
		fmt.Sprintf("/admin/v1/work?overdue=%t", s.Overdue))
	if err != nil {
		return err
	}
	return printWork(p, s.OutputFlag, &work, s.Remote.NodeFlag())
}

func printWork(p *cli.Program, o cli.OutputFlag, work *admin.Work, node string) error {
	var verdict error
	switch {
	case work.Alarms > 0:
		verdict = cli.DoubtErrorf("open money alarms: %d / 有 %[1]d 项资金告警未处理", work.Alarms)
	case work.Overdue > 0:
		verdict = cli.DoubtErrorf("some work is overdue / 有事项已逾期")
	}
	if o.WantsJSON() {
		return errors.Join(p.EncodeJSON(work), verdict)
	}
	var rows [][]string
	for i, x := range work.Items {
		if i == 0 {
			rows = append(rows, p.Out.Headings("类别 KIND", "编号 ID", "状态 STATE", "金额 YUAN", "开始 SINCE", "期限 BY"))
		}
		rows = append(rows,
			[]string{x.Kind, x.ID, x.State, x.Amount, cli.BeijingTime(x.Since), formatDeadline(p.Out, &x.Next)},
			[]string{"", p.Out.Text("责任方 owner: ") + p.Out.SayBoth(x.Next.Who)})
		rows = append(append(rows, explainStep(p.Out, &x.Next, node)...), p.Out.ExplainSummary(x.Summary)...)
	}
	notes := noteStale(p.Out, work.Stale, work.AsOf)
	if work.More {
		notes = append(notes, []string{"!", p.Out.Text("列表未显示全部，可用 --overdue / the list is incomplete: try --overdue")})
	}
	return errors.Join(p.Print("%s%s未办结 %d 项，逾期 %d 项 / %[3]d open, %[4]d overdue\n",
		cli.FormatTable(rows), cli.FormatTable(notes), work.Total, work.Overdue), verdict)
}
