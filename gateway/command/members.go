package command

// This file has gateway members: the nodes of a region.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"text/tabwriter"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
)

const (
	membersPath  = "/admin/v1/members"
	membersEvery = 300 * time.Millisecond // between two looks at a change
)

type memberCommands struct {
	List    memberList    `cmd:"" help:"The members, how they are, and the newest change."`
	Add     memberAdd     `cmd:"" help:"Add a node that runs with an empty data_dir (two officers)."`
	Replace memberReplace `cmd:"" help:"Add a node, and remove another when the new one has everything (two officers)."`
	Move    memberMove    `cmd:"" help:"Give a member another address (two officers); with --offline, all at once."`
	Remove  memberRemove  `cmd:"" help:"Remove a member (two officers)."`
	Cancel  memberCancel  `cmd:"" help:"End the change that is under way."`
}

type memberList struct {
	remoteList

	Wait bool `help:"Wait for the end of the newest change; status 1 unless it is done."`
}

// Run prints the members.
func (l *memberList) Run(ctx context.Context, p *Program) error {
	if l.wantsJSON() {
		var err error
		if l.Wait {
			err = l.awaitMembers(ctx, &Program{Stdout: p.Stderr, Stderr: p.Stderr, Now: p.Now})
		}
		return errors.Join(err, l.copyAnswer(ctx, p, membersPath))
	}
	if l.Wait {
		return l.awaitMembers(ctx, p)
	}
	all, err := fetchAnswer[admin.Members](ctx, p, l.remote, http.MethodGet, membersPath, nil)
	if err != nil {
		return err
	}
	return p.printMembers(all)
}

type memberAdd struct {
	remote

	ID   string `arg:"" help:"node_id of the new node."`
	Peer string `required:"" placeholder:"HOST:PORT" help:"Where the other nodes reach it."`
}

// Run adds the node.
func (a *memberAdd) Run(ctx context.Context, p *Program) error {
	return a.changeMembers(ctx, p, "", admin.NewMember{ID: a.ID, Peer: a.Peer})
}

type memberReplace struct {
	remote

	Old  string `arg:"" help:"The member that leaves, dead or alive."`
	New  string `arg:"" help:"node_id of the new node."`
	Peer string `required:"" placeholder:"HOST:PORT" help:"Where the other nodes reach the new one."`
}

// Run replaces the member.
func (r *memberReplace) Run(ctx context.Context, p *Program) error {
	return r.changeMembers(ctx, p, "/"+url.PathEscape(r.Old)+"/replace", admin.NewMember{ID: r.New, Peer: r.Peer})
}

type memberRemove struct {
	remote

	ID string `arg:"" help:"The member that leaves."`
}

// Run removes the member.
func (r *memberRemove) Run(ctx context.Context, p *Program) error {
	return r.changeMembers(ctx, p, "/"+url.PathEscape(r.ID)+"/remove", nil)
}

type memberCancel struct{ remote }

// Run cancels the change.
func (c *memberCancel) Run(ctx context.Context, p *Program) error {
	if _, err := c.doJSON(ctx, p, http.MethodPost, membersPath+"/cancel", nil); err != nil {
		return err
	}
	return p.print("cancelled: a new member that does not vote yet is removed / 已取消：尚无投票权的新成员将被移除\n")
}

// memberMove has the flags of remote itself, since --offline goes without --admin.
type memberMove struct {
	ID      string `arg:"" optional:"" help:"The member that moves."`
	Peer    string `placeholder:"HOST:PORT" help:"Where the other nodes reach it from now on."`
	Admin   string `placeholder:"URL" help:"Operators' listener of another node, as http://127.0.0.1:18001."`
	CA      string `placeholder:"FILE" help:"Certificates (PEM) that the listener's own is checked against."`
	TLSCert string `placeholder:"FILE" help:"Client certificate (PEM), where the listener asks for one."`
	TLSKey  string `placeholder:"FILE" help:"Its key (PEM)."`
	Session string `placeholder:"FILE" help:"Where the session's token is kept; else in the user's own folder."`
	Offline bool   `help:"On each stopped node: all members are now where peers of --config says."`
	Config  string `default:"gateway.yaml" placeholder:"FILE" help:"With --offline: configuration file of the node."`
}

// Run moves one member, or all.
func (m *memberMove) Run(ctx context.Context, p *Program) error {
	switch {
	case !m.Offline && m.ID != "" && m.Peer != "" && m.Admin != "":
		r := remote{Admin: m.Admin, CA: m.CA, TLSCert: m.TLSCert, TLSKey: m.TLSKey, Session: m.Session}
		return r.changeMembers(ctx, p, "/"+url.PathEscape(m.ID)+"/move", admin.MemberMove{Peer: m.Peer})
	case !m.Offline || m.ID+m.Peer+m.Admin != "":
		return fmt.Errorf("%w: one of / 二选一: members move ID --peer HOST:PORT --admin URL; "+
			"members move --offline --config FILE", ErrUsage)
	case p.MoveOffline == nil:
		return fmt.Errorf("%w: this program has no --offline; use gateway / 本程序不支持 --offline，请使用 gateway", ErrUsage)
	}
	c, err := config.Load(m.Config)
	if err != nil {
		return err
	}
	if err = p.MoveOffline(c); err != nil {
		return err
	}
	for _, peer := range c.Peers {
		err = errors.Join(err, p.print("%s  %s\n", peer.ID, peer.Addr))
	}
	return errors.Join(err, p.print("Do the same on every node, then start them. / 请在每个节点上执行，然后启动全部节点。\n"))
}

func (r remote) changeMembers(ctx context.Context, p *Program, path string, body any) error {
	_, err := r.doJSON(ctx, p, http.MethodPost, membersPath+path, body)
	if errors.Is(err, ErrWaits) {
		return errors.Join(err, p.print("Then / 批准后: gateway members list --wait --admin %s\n", r.Admin))
	}
	if err != nil {
		return err
	}
	return r.awaitMembers(ctx, p)
}

// awaitMembers prints what the change waits for, and the members at its end. The region bounds how long that takes.
func (r remote) awaitMembers(ctx context.Context, p *Program) error {
	for told := ""; ; leader.Pause(ctx, membersEvery) {
		all, err := fetchAnswer[admin.Members](ctx, p, r, http.MethodGet, membersPath, nil)
		if err != nil {
			return fmt.Errorf("%w\nA change goes on by itself / 变更会自行继续: gateway members list --wait", err)
		}
		switch c := all.Change; {
		case c == nil || c.Result == access.MembersDone:
			return p.printMembers(all)
		case c.Result != "":
			return errors.Join(p.printMembers(all), ErrRefused)
		case c.Why != told && c.Why != "":
			told = c.Why
			_, _ = fmt.Fprintf(p.Stderr, "%q / %q\n", c.Why, c.WhyZH)
		}
	}
}

func (p *Program) printMembers(all admin.Members) error {
	w := tabwriter.NewWriter(p.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "ID\tSTATE\tVOTER\tPEER\tAPI\tADMIN")
	for _, m := range all.Members {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%t\t%s\t%s\t%s\n", m.ID, all.States[m.ID], m.Voter, m.Peer, cmp.Or(m.API, "-"),
			cmp.Or(m.Admin, "-"))
	}
	err := w.Flush()
	if c := all.Change; c != nil {
		err = errors.Join(err, p.print("change %d, %s: %s\n", c.Number, c.What, cmp.Or(c.Result, "under way")))
		if c.Why != "" {
			err = errors.Join(err, p.print("%q / %q\n", c.Why, c.WhyZH))
		}
	}
	for _, text := range all.Warnings {
		_, _ = fmt.Fprintln(p.Stderr, text)
	}
	return err
}
