package keycmd

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/support/lists"
)

// RotationCommands are the commands about the rotation of a running region's keys at rest.
type RotationCommands struct {
	Start  rotationStart  `cmd:"" help:"Start a rotation. The newest key takes effect when every node has it."`
	Show   rotationShow   `cmd:"" help:"Show the keys in use and the progress of the latest rotation."`
	Cancel rotationCancel `cmd:"" help:"Cancel a rotation that some node has not confirmed yet."`
}

func callRotation(ctx context.Context, p *cli.Program, r cli.Remote, method, path string, order any) error {
	s, err := cli.FetchAnswer[admin.KeysAtRest](ctx, p, r, method, path, order)
	if err != nil {
		return err
	}
	for _, use := range lists.Keys(s.InForce) {
		err = errors.Join(err, p.Print("in force %s: %s\n", use, s.InForce[use]))
	}
	if x := s.Rotation; x != nil {
		err = errors.Join(err, p.Print("rotation %s: %s, %s to %s, %d records checked, %d re-encrypted\n",
			x.Use, x.Stage, x.Old,
			x.New, x.Seen, x.Changed))
		if len(x.Missing) > 0 {
			err = errors.Join(err, p.Print("waiting for the key on: %s\n", strings.Join(x.Missing, " ")))
		}
	}
	for _, id := range s.Destroyable {
		err = errors.Join(err, p.Print("may be destroyed: %s\n", id))
	}
	return err
}

// rotationOrder has what the commands that change a rotation share.
type rotationOrder struct {
	cli.RemoteFlags

	Operator string `help:"Your name. Only a node without operators needs it."`
}

// send fills in the name of the session. A node without operators has none, so it needs --operator.
func (o *rotationOrder) send(ctx context.Context, p *cli.Program, path, use string) error {
	if o.Operator == "" {
		who, err := cli.GetAnswer[admin.Caller](ctx, p, o.Remote, "/admin/v1/whoami")
		if err != nil {
			return err
		}
		if o.Operator = who.Operator; o.Operator == "" {
			return cli.UsageErrorf("this node runs without operators: specify your name with --operator")
		}
	}
	return callRotation(ctx, p, o.Remote, http.MethodPost, path, admin.RotationOrder{Use: use, Operator: o.Operator})
}

type rotationStart struct {
	rotationOrder

	Use string `arg:"" enum:"token,data,evidence" help:"Purpose of the key: token, data or evidence."`
}

// Run begins a rotation.
func (s *rotationStart) Run(ctx context.Context, p *cli.Program) error {
	return s.send(ctx, p, "/admin/v1/keys/rotate", s.Use)
}

type rotationShow struct{ cli.RemoteFlags }

// Run prints the progress.
func (s *rotationShow) Run(ctx context.Context, p *cli.Program) error {
	return callRotation(ctx, p, s.Remote, http.MethodGet, "/admin/v1/keys/rotation", nil)
}

type rotationCancel struct{ rotationOrder }

// Run cancels the rotation.
func (c *rotationCancel) Run(ctx context.Context, p *cli.Program) error {
	return c.send(ctx, p, "/admin/v1/keys/rotation/cancel", "")
}
