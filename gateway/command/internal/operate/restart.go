package operate

// This file has gateway leadership and gateway drain, which take work off the node at --admin.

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
	HandOver handOver `cmd:"" help:"Let the leader at --admin finish its requests and hand over to another node."`
}

type nodeAct struct {
	cli.Remote
	cli.OutputFlag

	Reason string `required:"" placeholder:"TEXT" help:"Reason, for the audit log."`
}

type handOver struct {
	nodeAct

	To string `placeholder:"ID" help:"Member that becomes the leader. Default: the most suitable one."`
}

// Run hands leadership over.
func (h *handOver) Run(ctx context.Context, p *cli.Program) error {
	return h.changeRole(ctx, p, http.MethodPost, "/admin/v1/leadership/hand-over", admin.HandOver{To: h.To})
}

// Drain is the command gateway drain.
type Drain struct {
	nodeAct

	Undo bool `help:"Put the node back into service."`
}

// Run drains the node, or puts it back.
func (d *Drain) Run(ctx context.Context, p *cli.Program) error {
	method := http.MethodPost
	if d.Undo {
		method = http.MethodDelete
	}
	return d.changeRole(ctx, p, method, "/admin/v1/drain", nil)
}

func (a *nodeAct) changeRole(ctx context.Context, p *cli.Program, method, path string, body any) error {
	role, err := cli.FetchAnswer[admin.NodeRole](ctx, p, a.WithReason(a.Reason), method, path, body)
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
