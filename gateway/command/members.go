package command

// This file has gateway members: the nodes of a region.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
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
	List    memberList    `cmd:"" help:"List the members, their status and the latest change."`
	Invite  memberInvite  `cmd:"" help:"Print the token with which a new node joins."`
	Add     memberAdd     `cmd:"" help:"Add an invited node (two security officers)."`
	Replace memberReplace `cmd:"" help:"Add a node, and remove another once it has caught up (two security officers)."`
	Move    memberMove    `cmd:"" help:"Change a member's address (two security officers), or all with --offline."`
	Remove  memberRemove  `cmd:"" help:"Remove a member (two security officers)."`
	Cancel  memberCancel  `cmd:"" help:"Cancel the change that is in progress."`
}

type memberList struct {
	remoteList

	Wait bool `help:"Wait for the latest change to finish. Exits with 1 unless it succeeds."`
}

// Run prints the members.
func (l *memberList) Run(ctx context.Context, p *Program) error {
	if l.wantsJSON() {
		var err error
		if l.Wait {
			err = l.awaitMembers(ctx, p.onStderr())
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

type memberInvite struct {
	remote

	ID   string `arg:"" help:"node_id of the new node."`
	Peer string `required:"" placeholder:"HOST:PORT" help:"Address at which the other nodes reach the new node."`
}

// Run prints a token, which replaces an earlier one for that node.
func (i *memberInvite) Run(ctx context.Context, p *Program) error {
	t, err := fetchAnswer[admin.NodeToken](ctx, p, i.remote, http.MethodPost, membersPath+"/invite",
		admin.NewMember{ID: i.ID, Peer: i.Peer})
	if err != nil {
		return err
	}
	return p.print("%s", p.out.sayToken(i.ID, dropControls(t.Token)))
}

// newMember identifies an invited node by its fingerprint, or a running one by its address.
type newMember struct {
	Fingerprint string `xor:"new" required:"" placeholder:"HEX" help:"What gateway region join printed on the new node."`
	Peer        string `xor:"new" required:"" placeholder:"HOST:PORT" help:"Address of a running node without a token."`
}

func (n newMember) describe(id string) admin.NewMember {
	return admin.NewMember{ID: id, Peer: n.Peer, Fingerprint: n.Fingerprint}
}

type memberAdd struct {
	remote

	ID string `arg:"" help:"node_id of the new node."`
	newMember
}

// Run adds the node.
func (a *memberAdd) Run(ctx context.Context, p *Program) error {
	return a.changeMembers(ctx, p, "", a.describe(a.ID))
}

type memberReplace struct {
	remote

	Old string `arg:"" help:"Member to remove. It may be running or stopped."`
	New string `arg:"" help:"node_id of the new node."`
	newMember
}

// Run replaces the member.
func (r *memberReplace) Run(ctx context.Context, p *Program) error {
	return r.changeMembers(ctx, p, "/"+url.PathEscape(r.Old)+"/replace", r.describe(r.New))
}

type memberRemove struct {
	remote

	ID string `arg:"" help:"Member to remove."`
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
	return p.print("canceled: a new member that cannot vote yet will be removed / 已取消：尚无投票权的新成员将被移除\n")
}

type memberMove struct {
	remote

	ID      string `arg:"" optional:"" help:"Member to move. --admin must name another node."`
	Peer    string `placeholder:"HOST:PORT" help:"New address at which the other nodes reach it."`
	Offline bool   `help:"Apply the peers addresses of --config to this stopped node."`
	Config  string `default:"gateway.yaml" placeholder:"FILE" help:"With --offline, the node's configuration file."`
}

func (m *memberMove) isOffline() bool { return m.Offline }

// Run moves one member, or all.
func (m *memberMove) Run(ctx context.Context, p *Program) error {
	switch {
	case !m.Offline && m.ID != "" && m.Peer != "" && m.Admin != "":
		return m.changeMembers(ctx, p, "/"+url.PathEscape(m.ID)+"/move", admin.MemberMove{Peer: m.Peer})
	case !m.Offline || m.ID+m.Peer+m.Admin+m.Profile != "":
		return usageErrorf("use one of these forms / 二选一: members move ID --peer HOST:PORT --admin URL; " +
			"members move --offline --config FILE")
	case p.MoveOffline == nil:
		return usageErrorf("this program does not support --offline: use gateway / 本程序不支持 --offline，请使用 gateway")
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
	return errors.Join(err, p.print("Run this command on every node, and then start all nodes. / 请在每个节点上执行，然后启动全部节点。\n"))
}

func (r remote) changeMembers(ctx context.Context, p *Program, path string, body any) error {
	_, err := r.doJSON(ctx, p, http.MethodPost, membersPath+path, body)
	if errors.Is(err, ErrWaits) {
		return errors.Join(err, p.print("After the approval / 批准后: gateway members list --wait %s\n", r.nodeFlag()))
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
			return errorf("%w\nThe change continues automatically / 变更会自行继续: gateway members list --wait", err)
		}
		switch c := all.Change; {
		case c == nil || c.Result == access.MembersDone:
			return p.printMembers(all)
		case c.Result != "":
			return errors.Join(p.printMembers(all),
				refuseWith("the membership change did not complete", "成员变更未完成"))
		case c.Why != told && c.Why != "":
			told = c.Why
			p.warn("%s\n", p.err.sayPair(strconv.Quote(c.Why), strconv.Quote(c.WhyZH)))
		}
	}
}

func (p *Program) printMembers(all admin.Members) error {
	rows := [][]string{p.out.headings("ID", "STATE", "VOTER", "PEER", "API", "ADMIN")}
	for _, m := range all.Members {
		rows = append(rows, []string{
			m.ID, all.States[m.ID], strconv.FormatBool(m.Voter), m.Peer, cmp.Or(m.API, "-"), cmp.Or(m.Admin, "-"),
		})
	}
	err := p.print("%s", formatTable(rows))
	if c := all.Change; c != nil {
		err = errors.Join(err, p.print("change %d, %s: %s\n", c.Number, c.What, cmp.Or(c.Result, p.out.Text("in progress"))))
		if c.Why != "" {
			err = errors.Join(err, p.print("%s\n", p.out.sayPair(strconv.Quote(c.Why), strconv.Quote(c.WhyZH))))
		}
	}
	for _, text := range all.Warnings {
		_, _ = fmt.Fprintln(p.Stderr, text)
	}
	return err
}
