package keycmd

// This file has the commands gateway keys pin and serve: a process of its own holds the keys, and nodes use them over a
// socket.

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/internal/daemon"
)

type keysPIN struct {
	Dir  string `name:"keys" default:"keys" placeholder:"DIR" help:"Key folder."`
	Role string `enum:"user,officer" required:"" help:"Role: user (uses keys) or officer (destroys keys)."`
	File string `name:"pin-file" placeholder:"FILE" help:"File with the PIN. Default: prompt."`
}

// Run gives the role a PIN, and unlocks it. A running module reads it at its next start.
func (c *keysPIN) Run(p *cli.Program) error {
	if err := (KeysFlags{Dir: c.Dir}).checkFolder(); err != nil {
		return err
	}
	pin, err := p.ReadSecret(c.File, "PIN", true)
	if err != nil {
		return err
	}
	defer clear(pin)
	access, err := hsm.OpenAccess(filepath.Join(c.Dir, hsm.AccessFile), emm.New(), time.Now)
	if err != nil {
		return err
	}
	role := hsm.RoleUser
	if c.Role == hsm.RoleOfficer.String() {
		role = hsm.RoleOfficer
	}
	if err = access.SetPIN(role, pin); errors.Is(err, hsm.ErrPIN) {
		return cli.RefusedErrorf("a PIN must have %d to %d bytes, and should be random", hsm.PINMin, hsm.PINMax)
	}
	if err != nil {
		return err
	}
	return p.Print("the PIN for role %s is set\n", c.Role)
}

type keysServe struct {
	KeysFlags

	Socket    string `required:"" placeholder:"PATH" help:"Unix socket to listen on."`
	UID       []int  `name:"uid" help:"User IDs that may connect. Default: only the module's own user."`
	CoreDumps bool   `help:"Allow core dumps, which contain keys. For developers only."`
}

// Run serves until ctx ends.
func (c *keysServe) Run(ctx context.Context, p *cli.Program) error {
	if !c.CoreDumps {
		if err := NoCoreDumps(); err != nil {
			return err
		}
	}
	suite := emm.New()
	if err := errors.Join(suite.SelfTest(), emm.CheckPlatform()); err != nil {
		return err
	}
	order := crypto.Order{Who: "key module", Reason: "asked by a session"}
	return c.WithRing(p, order, func(ring *keyfile.Ring) error {
		access, err := hsm.OpenAccess(filepath.Join(c.Dir, hsm.AccessFile), suite, time.Now)
		if err != nil {
			return err
		}
		if len(access.Roles()) == 0 {
			return cli.RefusedErrorf("no role has a PIN: run gateway keys pin --role user --keys %s", c.Dir)
		}
		logger := slog.New(slog.NewJSONHandler(p.Stdout, nil))
		daemon.IgnoreHangup()
		return hsm.Module{
			Keys: ring, Access: access, Now: time.Now, Logger: logger, UIDs: c.UID, Started: daemon.ReportStarted,
		}.Run(ctx, c.Socket)
	})
}
