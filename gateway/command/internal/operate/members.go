package operate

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
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
)

const (
	membersPath  = "/admin/v1/members"
	membersEvery = 300 * time.Millisecond // between two looks at a change
)

// MemberCommands are the commands of gateway members.
type MemberCommands struct {
	List    memberList    `cmd:"" help:"List the members, their status and the latest change."`
	Invite  memberInvite  `cmd:"" help:"Print the token with which a new node joins."`
	Add     memberAdd     `cmd:"" help:"Add an invited node (two security officers)."`
	Replace memberReplace `cmd:"" help:"Add a node, and remove another once it has caught up (two security officers)."`
	Move    memberMove    `cmd:"" help:"Change a member's address (two security officers), or all with --offline."`
	Remove  memberRemove  `cmd:"" help:"Remove a member (two security officers)."`
	Cancel  memberCancel  `cmd:"" help:"Cancel the change that is in progress."`
}

type memberList struct {
	cli.RemoteList

	Wait bool `help:"Wait for the latest change to finish. Exits with 1 unless it succeeds."`
}

// Run prints the members.
func (l *memberList) Run(ctx context.Context, p *cli.Program) error {
	if l.WantsJSON() {
		var err error
		if l.Wait {
			err = awaitMembers(ctx, p.OnStderr(), l.Remote)
		}
		return errors.Join(err, l.Remote.CopyAnswer(ctx, p, membersPath))
	}
	if l.Wait {
		return awaitMembers(ctx, p, l.Remote)
	}
	all, err := cli.GetAnswer[admin.Members](ctx, p, l.Remote, membersPath)
	if err != nil {
		return err
	}
	return printMembers(p, all)
}

type memberInvite struct {
	cli.RemoteFlags

	ID   string `arg:"" help:"node_id of the new node."`
	Peer string `required:"" placeholder:"HOST:PORT" help:"Address at which the other nodes reach the new node."`
}

// Run prints a token, which replaces an earlier one for that node.
func (i *memberInvite) Run(ctx context.Context, p *cli.Program) error {
	t, err := cli.FetchAnswer[admin.NodeToken](ctx, p, i.Remote, http.MethodPost, membersPath+"/invite",
		admin.NewMember{ID: i.ID, Peer: i.Peer})
	if err != nil {
		return err
	}
	return p.Print("%s", SayToken(p.Out, i.ID, cli.DropControls(t.Token)))
}

// SayToken returns the instructions for joining a node with its token.
func SayToken(v cli.Voice, node, token string) string {
	return v.Sprintf("On node %s, run within one hour / 请在一小时内在节点 %[1]s 上执行:\n", node) + "  gateway region join " + token +
		"\n"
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
	cli.RemoteFlags

	ID string `arg:"" help:"node_id of the new node."`
	newMember
}

// Run adds the node.
func (a *memberAdd) Run(ctx context.Context, p *cli.Program) error {
	return changeMembers(ctx, p, a.Remote, "", a.describe(a.ID))
}

type memberReplace struct {
	cli.RemoteFlags

	Old string `arg:"" help:"Member to remove. It may be running or stopped."`
	New string `arg:"" help:"node_id of the new node."`
	newMember
}

// Run replaces the member.
func (r *memberReplace) Run(ctx context.Context, p *cli.Program) error {
	return changeMembers(ctx, p, r.Remote, "/"+url.PathEscape(r.Old)+"/replace", r.describe(r.New))
}

type memberRemove struct {
	cli.RemoteFlags

	ID string `arg:"" help:"Member to remove."`
}

// Run removes the member.
func (r *memberRemove) Run(ctx context.Context, p *cli.Program) error {
	return changeMembers(ctx, p, r.Remote, "/"+url.PathEscape(r.ID)+"/remove", nil)
}

type memberCancel struct{ cli.RemoteFlags }

// Run cancels the change.
func (c *memberCancel) Run(ctx context.Context, p *cli.Program) error {
	if _, err := c.Remote.DoJSON(ctx, p, http.MethodPost, membersPath+"/cancel", nil); err != nil {
		return err
	}
	return p.Print("canceled: a new member that cannot vote yet will be removed / 已取消：尚无投票权的新成员将被移除\n")
}

type memberMove struct {
	cli.RemoteFlags

	ID      string `arg:"" optional:"" help:"Member to move. --admin must name another node."`
	Peer    string `placeholder:"HOST:PORT" help:"New address at which the other nodes reach it."`
	Offline bool   `help:"Apply the peers addresses of --config to this stopped node."`
	Config  string `default:"gateway.yaml" placeholder:"FILE" help:"With --offline, the node's configuration file."`
}

// IsOffline implements cli.RemoteCommand.
func (m *memberMove) IsOffline() bool { return m.Offline }

// Run moves one member, or all.
func (m *memberMove) Run(ctx context.Context, p *cli.Program) error {
	switch {
	case !m.Offline && m.ID != "" && m.Peer != "" && m.Remote.Admin != "":
		return changeMembers(ctx, p, m.Remote, "/"+url.PathEscape(m.ID)+"/move", admin.MemberMove{Peer: m.Peer})
	case !m.Offline || m.ID+m.Peer+m.Remote.Admin+m.Remote.Profile != "":
		return cli.UsageErrorf("use one of these forms / 二选一: members move ID --peer HOST:PORT --admin URL; " +
			"members move --offline --config FILE")
	case p.MoveOffline == nil:
		return cli.UsageErrorf("this program does not support --offline: use gateway / 本程序不支持 --offline，请使用 gateway")
	}
	c, err := config.Load(m.Config)
	if err != nil {
		return err
	}
	if err = p.MoveOffline(c); err != nil {
		return err
	}
	for _, peer := range c.Peers {
		err = errors.Join(err, p.Print("%s  %s\n", peer.ID, peer.Addr))
	}
	return errors.Join(err, p.Print("Run this command on every node, and then start all nodes. / 请在每个节点上执行，然后启动全部节点。\n"))
}

func changeMembers(ctx context.Context, p *cli.Program, r cli.Remote, path string, body any) error {
	_, err := r.DoJSON(ctx, p, http.MethodPost, membersPath+path, body)
	if errors.Is(err, cli.ErrWaits) {
		return errors.Join(err, p.Print("After the approval / 批准后: gateway members list --wait %s\n", r.NodeFlag()))
	}
	if err != nil {
		return err
	}
	return awaitMembers(ctx, p, r)
}

// awaitMembers prints what the change waits for, and the members at its end. The region bounds how long that takes.
func awaitMembers(ctx context.Context, p *cli.Program, r cli.Remote) error {
	for told := ""; ; leader.Pause(ctx, membersEvery) {
		all, err := cli.GetAnswer[admin.Members](ctx, p, r, membersPath)
		if err != nil {
			return cli.Errorf("%w\nThe change continues automatically / 变更会自行继续: gateway members list --wait", err)
		}
		switch c := all.Change; {
		case c == nil || c.Result == access.MembersDone:
			return printMembers(p, all)
		case c.Result != "":
			return errors.Join(printMembers(p, all),
				cli.RefuseWith("the membership change did not complete", "成员变更未完成"))
		case c.Why != told && c.Why != "":
			told = c.Why
			p.Warn("%s\n", quoteObstacle(p.Err, c.Why, c.WhyZH))
		}
	}
}

func quoteObstacle(v cli.Voice, en, zh string) string {
	return v.SayPair(strconv.Quote(v.SayJoined(en)), strconv.Quote(v.SayJoined(zh)))
}

func printMembers(p *cli.Program, all admin.Members) error {
	rows := [][]string{p.Out.Headings("ID", "STATE", "VOTER", "PEER", "API", "ADMIN")}
	for _, m := range all.Members {
		rows = append(rows, []string{
			m.ID, all.States[m.ID], strconv.FormatBool(m.Voter), m.Peer, cmp.Or(m.API, "-"), cmp.Or(m.Admin, "-"),
		})
	}
	err := p.Print("%s", cli.FormatTable(rows))
	if c := all.Change; c != nil {
		err = errors.Join(err, p.Print("change %d, %s: %s\n", c.Number, c.What, cmp.Or(c.Result, p.Out.Text("in progress"))))
		if c.Why != "" {
			err = errors.Join(err, p.Print("%s\n", quoteObstacle(p.Out, c.Why, c.WhyZH)))
		}
	}
	for _, text := range all.Warnings {
		_, _ = fmt.Fprintln(p.Stderr, p.Err.SayJoined(text))
	}
	return err
}
