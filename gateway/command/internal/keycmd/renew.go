package keycmd

// This file has the commands by which security officers renew keys and veto them.

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/formats/papers"
)

type keysRenew struct {
	cli.RemoteFlags

	Reason string `xor:"step" required:"" placeholder:"TEXT" help:"Start a renewal, with this reason for the audit log."`
	Out    string `xor:"step" required:"" placeholder:"FILE" help:"Write the request of the renewal that has started."`
}

// requestWait is how long the command waits until the nodes and the backup have new keys.
const requestWait = 30 * time.Second

// Run proposes a renewal, or fetches its request.
func (c *keysRenew) Run(ctx context.Context, p *cli.Program) error {
	if c.Out == "" {
		_, err := c.Remote.WithReason(c.Reason).DoJSON(ctx, p, http.MethodPost, admin.RenewalPath, nil)
		if errors.Is(err, cli.ErrWaits) {
			p.Warn("After the approval, run gateway keys renew --out FILE.\n")
		}
		return err
	}
	r, err := backoff.RetryWithData(func() (admin.Renewal, error) { return c.fetchRequest(ctx, p) },
		backoff.WithContext(backoff.NewExponentialBackOff(backoff.WithMaxElapsedTime(requestWait)), ctx))
	if err != nil {
		return err
	}
	paper, err := papers.Read[papers.Renewal](r.Request)
	if err == nil {
		err = cli.ReplaceFile(c.Out, append(r.Request, '\n'), cli.PublicMode)
	}
	if err != nil {
		return err
	}
	by := cmp.Or(strings.Join(paper.Body.Officers, ", "), p.Out.Text("the schedule"))
	return p.Print("%s: request for the keys %s and %s, ordered by %s on %s\nFingerprint: %s\n"+
		"Send the file to the federation authority, and read the fingerprint to it by telephone.\n",
		c.Out, r.Sign, r.Seal, by, cli.BeijingTime(r.Ordered), paper.Fingerprint(emm.New()))
}

func (c *keysRenew) fetchRequest(ctx context.Context, p *cli.Program) (admin.Renewal, error) {
	r, err := cli.GetAnswer[admin.Renewal](ctx, p, c.Remote, admin.RenewalPath)
	switch {
	case err != nil:
		return r, backoff.Permanent(err)
	case r.Stage == admin.RenewalPreparing:
		return r, cli.RefuseWith("a node or the backup does not have the new keys yet: see gateway status, and retry",
			"有节点或备份尚未持有新密钥：请查看 gateway status 后重试")
	case r.Stage != admin.RenewalRequested:
		return r, backoff.Permanent(cli.RefuseWith(
			"no renewal is waiting for the federation authority: start one with gateway keys renew --reason TEXT",
			"没有等待联盟办公室处理的换发：请用 gateway keys renew --reason TEXT 发起"))
	}
	return r, nil
}

type keysVeto struct {
	cli.RemoteFlags
	cli.ReasonFlag

	IDs []string `arg:"" name:"key-id" help:"IDs of the keys, from gateway status."`
}

// Run vetoes the keys.
func (c *keysVeto) Run(ctx context.Context, p *cli.Program) error {
	done, err := cli.FetchAnswer[admin.Veto](ctx, p, c.Remote.WithReason(c.Reason), http.MethodPost, admin.VetoPath,
		admin.Veto{Keys: c.IDs})
	if err != nil {
		return err
	}
	return p.Print("vetoed: %s\nCall the federation authority now. It must revoke listed keys before they become valid.\n",
		strings.Join(done.Keys, " "))
}
