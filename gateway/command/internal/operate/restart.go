package operate

// This file has gateway leadership and gateway drain, which take work off one node.

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

// LeadershipCommands are the commands of gateway leadership.
type LeadershipCommands struct {
	HandOver handOver `cmd:"" help:"Let the leader finish its requests and hand over to another node."`
}

type nodeAct struct {
	cli.RemoteFlags
	cli.OutputFlag

	Reason string `required:"" placeholder:"TEXT" help:"Reason, for the audit log."`
}

type handOver struct {
	nodeAct

	To string `placeholder:"ID" help:"Member that becomes the leader. Default: the most suitable one."`
}

const drainPath = "/admin/v1/drain"

// findLeader directs the next call to the leader, unless the user has named a node.
func (h *handOver) findLeader(ctx context.Context, p *cli.Program) error {
	if !h.Remote.MeansRegion() {
		return nil
	}
	role, err := cli.GetAnswer[admin.NodeRole](ctx, p, h.Remote, drainPath)
	if err != nil || role.Node == role.Leader {
		return err
	}
	all, err := cli.GetAnswer[admin.Members](ctx, p, h.Remote, membersPath)
	for _, m := range all.Members {
		if m.ID == role.Leader {
			h.Remote.PreferNode(m.Admin)
		}
	}
	return err
}

// Run hands leadership over.
func (h *handOver) Run(ctx context.Context, p *cli.Program) error {
	if err := h.findLeader(ctx, p); err != nil {
		return err
	}
	return h.changeRole(ctx, p, http.MethodPost, "/admin/v1/leadership/hand-over", admin.HandOver{To: h.To})
}

// Drain is the command gateway drain.
type Drain struct {
	nodeAct

	Undo bool `help:"Put the node back into service."`
}

var _ cli.NodeCommand = (*Drain)(nil)

// ChangesNode implements cli.NodeCommand.
func (*Drain) ChangesNode() {}

// Run drains the node, or puts it back.
func (d *Drain) Run(ctx context.Context, p *cli.Program) error {
	method := http.MethodPost
	if d.Undo {
		method = http.MethodDelete
	}
	return d.changeRole(ctx, p, method, drainPath, nil)
}

func (a *nodeAct) changeRole(ctx context.Context, p *cli.Program, method, path string, body any) error {
	role, err := cli.FetchAnswer[admin.NodeRole](ctx, p, a.Remote.WithReason(a.Reason), method, path, body)
	if err != nil {
		return err
	}
	if a.WantsJSON() {
		return json.NewEncoder(p.Stdout).Encode(role)
	}
	state := p.Out.Text("not drained / 未排空")
	if role.Draining {
		state = p.Out.Text("drained, /readyz returns 503 / 已排空")
	}
	return p.Print("%s: %s\nleader / 主节点: %s\n", role.Node, state, cmp.Or(role.Leader, "-"))
}
