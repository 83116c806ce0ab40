package accounts

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/settlement/reconcile"
)

// ReconcileCommands are the commands about business days.
type ReconcileCommands struct {
	Compare reconcileRun     `cmd:"" name:"run" help:"Compare a day, even today, and fix what can be fixed automatically."`
	Show    reconcileShow    `cmd:"" help:"Show the status of business days, or one day with its differences."`
	Explain reconcileExplain `cmd:"" help:"Show both regions' records of one movement, and what to do."`
	Close   reconcileClose   `cmd:"" help:"Compare a completed day, and have both regions sign it."`
	Accept  reconcileAccept  `cmd:"" help:"Accept the peer's version of movements (dual control)."`
}

const reconcilePath = "/admin/v1/reconcile"

type dayChoice struct {
	cli.RemoteFlags
	cli.OutputFlag
	Peer string `placeholder:"CODE" help:"Peer region, or core for the core system. Default: all."`
	Day  string `placeholder:"DAY" help:"YYYY-MM-DD, today or yesterday. run and close default to yesterday."`
}

// callPeers makes a call about the day for each peer; one that fails does not hold up the others.
func (c *dayChoice) callPeers(ctx context.Context, p *cli.Program, method, verb string, body []byte) error {
	all := admin.Days{Days: []admin.Day{{Peer: c.Peer, Day: cmp.Or(c.Day, "yesterday")}}}
	var err error
	if c.Peer == "" {
		path := reconcilePath + "?day=" + url.QueryEscape(all.Days[0].Day)
		all, err = cli.GetAnswer[admin.Days](ctx, p, c.Remote, path)
	}
	if err == nil && len(all.Days) == 0 && !c.WantsJSON() {
		return p.Print("No peer region has movements on this day. / 该业务日与各统筹区均无流水。\n")
	}
	for _, d := range all.Days {
		path := reconcilePath + "/" + url.PathEscape(d.Peer) + "/" + url.PathEscape(d.Day) + verb
		err = cmp.Or(err, c.callPeer(ctx, p, d.Peer,
			cli.Call{Method: method, Path: path, Kind: "application/x-ndjson", Body: body}))
	}
	return err
}

// callPeer waits longer than other calls do.
func (c *dayChoice) callPeer(ctx context.Context, p *cli.Program, peer string, q cli.Call) error {
	ctx, cancel := context.WithTimeout(ctx, reconcile.CoreRunMax+cli.AdminTimeout)
	defer cancel()
	response, err := c.Remote.StartCall(ctx, q) //nolint:bodyclose // ReadBody closes it
	if err != nil {
		return err
	}
	data, err := cli.ReadBody(response, cli.AnswerMax)
	if err != nil {
		return err
	}
	var d admin.Day
	if response.StatusCode != http.StatusOK || json.Unmarshal(data, &d) != nil {
		_, _ = fmt.Fprint(p.Stderr, peer, ": ")
		return p.PrintRefusal(response.Status, data)
	}
	if err = c.printDay(p, &d); err == nil && d.Found > 0 && q.Method == http.MethodPost {
		if peer == admin.CorePeer {
			return cli.RefuseWith("differences remain: if the core system has lost data, run gateway core repair, and "+
				"otherwise ask its administrator", "仍有差异：如果核心系统丢失了数据，请执行 gateway core repair，否则请其管理员核查")
		}
		return cli.RefuseWith("differences remain: inspect them with gateway reconcile explain",
			"仍有差异：请用 gateway reconcile explain 查看")
	}
	return err
}

func (c *dayChoice) printDay(p *cli.Program, d *admin.Day) error {
	if c.WantsJSON() {
		return json.NewEncoder(p.Stdout).Encode(d)
	}
	line, result := d.Day+"  "+d.Peer+"  "+d.State, p.Out.Sprintf("%d differences", d.Found)
	if d.Overdue {
		line += p.Out.Text(", overdue")
	}
	if d.Net != "" {
		line += p.Out.Sprintf("  payable %s (corrections %s)  receivable %s (corrections %s)  net %s", d.Payable.Owed,
			d.Payable.Corrections, d.Receivable.Owed, d.Receivable.Corrections, d.Net)
	}
	if d.Compared.IsZero() {
		result = p.Out.Text("not compared")
		if d.Net != "" && d.Payable.Movements+d.Receivable.Movements == 0 && !d.Overdue {
			result += p.Out.Text(", no movements in this region")
		}
	}
	err := p.Print("%s  %s\n", line, result)
	for i := 0; i < len(d.Differences) && err == nil; i++ {
		err = p.Print("  %s\n", formatDayDifference(p.Out, &d.Differences[i]))
	}
	for _, i := range d.Irregular {
		err = cmp.Or(err, p.Print("  %s %q: %s, %s\n", i.Kind, i.ID, i.Amount, i.State))
	}
	return err
}

func formatDayDifference(v cli.Voice, d *admin.DayDifference) string {
	side := func(s admin.DaySide) string {
		switch {
		case s.Day == "":
			return v.Sprintf("nothing (%q)", cmp.Or(s.State, v.Text("unknown")))
		case s.Corrects != "":
			return v.Sprintf("%s on %s for %s", s.Amount, s.Day, s.Corrects)
		}
		return v.Sprintf("%s on %s", s.Amount, s.Day)
	}
	return v.Sprintf("%s %q: here %s, there %s", cmp.Or(d.Kind, v.Text("identical")), d.ID, side(d.Here), side(d.There))
}

type reconcileRun struct {
	dayChoice
	FileChoice
	File string `placeholder:"FILE" help:"Compare with this daily file of the core system: CSV, XLSX or XLS."`
}

// Run compares, and fails if differences are left.
func (c *reconcileRun) Run(ctx context.Context, p *cli.Program) error {
	if c.File == "" {
		return c.callPeers(ctx, p, http.MethodPost, "/run", nil)
	}
	if c.Peer = cmp.Or(c.Peer, admin.CorePeer); c.Peer != admin.CorePeer {
		return cli.UsageErrorf("--file is only for the core system: remove --peer (--file 仅用于核心系统，请去掉 --peer)")
	}
	body, err := c.readFile(ctx, p)
	if err != nil {
		return err
	}
	return c.callPeers(ctx, p, http.MethodPost, "/run?file", body)
}

type reconcileClose struct{ dayChoice }

// Run closes, and fails if a day stays open.
func (c *reconcileClose) Run(ctx context.Context, p *cli.Program) error {
	return c.callPeers(ctx, p, http.MethodPost, "/close", nil)
}

type reconcileShow struct{ dayChoice }

// Run prints what is stored, and asks no peer.
func (c *reconcileShow) Run(ctx context.Context, p *cli.Program) error {
	if c.Day != "" {
		return c.callPeers(ctx, p, http.MethodGet, "", nil)
	}
	path := reconcilePath + "?peer=" + url.QueryEscape(c.Peer)
	all, err := cli.GetAnswer[admin.Days](ctx, p, c.Remote, path)
	days := all.Days
	if err == nil && len(days) == 0 {
		return c.callPeers(ctx, p, http.MethodGet, "", nil) // the node says why there is none
	}
	for i := 0; i < len(days) && err == nil; i++ {
		err = c.printDay(p, &days[i])
	}
	return err
}

type reconcileExplain struct {
	cli.RemoteFlags
	cli.OutputFlag
	Peer string `required:"" placeholder:"CODE" help:"Peer region."`
	ID   string `arg:"" help:"Movement ID, from reconcile run or show."`
}

// Run asks the peer, and prints both sides.
func (c *reconcileExplain) Run(ctx context.Context, p *cli.Program) error {
	e, err := cli.GetAnswer[admin.DayExplanation](ctx, p, c.Remote,
		reconcilePath+"/"+url.PathEscape(c.Peer)+"/explain?id="+url.QueryEscape(c.ID))
	if err != nil {
		return err
	}
	if c.WantsJSON() {
		return json.NewEncoder(p.Stdout).Encode(e)
	}
	if e.Kind+e.Here.State+e.Here.Day+e.There.State+e.There.Day == "" {
		return p.Print("%q: Neither region knows this ID. Check the ID and --peer. / 双方均无此记录，请核对编号和 --peer。\n", e.ID)
	}
	err = p.Print("%s\npayment %s\n%s\n", formatDayDifference(p.Out, &e.DayDifference), e.PaymentID,
		p.Out.Choose(e.Advice, e.AdviceZH, e.Advice+"\n"+e.AdviceZH))
	for _, x := range e.Trace.Events {
		if x.Verified != nil && err == nil {
			err = p.Print("  %s %q, stored in %q, signed by %q, valid: %t\n",
				x.Time, x.What, x.Region, x.SignedBy, *x.Verified)
		}
	}
	return err
}

type reconcileAccept struct {
	cli.RemoteFlags
	Peer string   `required:"" placeholder:"CODE" help:"Peer region."`
	IDs  []string `arg:"" name:"id" help:"Movement IDs, from reconcile run or show."`
}

// Run proposes the act.
func (c *reconcileAccept) Run(ctx context.Context, p *cli.Program) error {
	path := reconcilePath + "/" + url.PathEscape(c.Peer) + "/accept"
	if _, err := c.Remote.DoJSON(ctx, p, http.MethodPost, path, admin.DayAcceptance{IDs: c.IDs}); err != nil {
		return err
	}
	return p.Print("%s: the peer's version was accepted, and no account was changed\n", c.Peer)
}
