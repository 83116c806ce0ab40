package setupcmd

// This file runs a node that is still being set up, until its folder is complete.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/certkeeper"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/textfile"
)

// platformsFolder has the first certificates of the platforms, in the first node's folder.
const platformsFolder = "platforms"

// rejectedPause keeps a node with a rejected token from filling the region's audit log.
const rejectedPause = time.Minute

// setupRun is the setup of one node of this process.
type setupRun struct {
	p       *cli.Program
	folder  setup.Folder
	dataDir string
	log     *slog.Logger
	listen  func(ctx context.Context, addr string) (net.Listener, error)
	waiting func(reason string) // may be nil
	told    string              // the last reason for waiting
	test    setup.AddressTest
}

func (s *setupRun) complete(ctx context.Context) error {
	if s.p.Protect != nil {
		if err := s.p.Protect(); err != nil {
			return err
		}
	}
	s.test = setup.AddressTest{Folder: s.folder, Listen: s.listen}
	defer s.test.Close()
	for ; ctx.Err() == nil; leader.Pause(ctx, setup.LookEvery) {
		if done, err := s.advance(ctx); err != nil || done {
			return err
		}
	}
	return ctx.Err()
}

func (s *setupRun) wait(ctx context.Context, reason string) {
	if reason != s.told {
		s.log.InfoContext(ctx, "the setup is waiting", slog.String("reason", reason))
	}
	if s.told = reason; s.waiting != nil {
		s.waiting(reason)
	}
}

// advance does the next step, and reports whether the setup has ended.
func (s *setupRun) advance(ctx context.Context) (bool, error) {
	state, err := s.folder.ReadState()
	if state.Token == "" {
		s.test.Close()
	}
	switch complete := s.folder.Has(nodecmd.ConfigName); {
	case err != nil:
		return false, err
	case complete && state.Token != "":
		// The first node waits for this call. It has ended its own setup if it rejects the call.
		_, _, err = s.test.Join(ctx, state, emm.New(), s.p.Now(), true)
		if _, rejected := errors.AsType[*setup.RefusalError](err); err != nil && !rejected {
			s.wait(ctx, err.Error())
			return false, nil
		}
		fallthrough
	case complete:
		return true, errors.Join(removeIfThere(s.folder.Path(restoringName)), s.folder.Finish())
	case state.Draft != nil:
		founder := setup.Founder{
			Folder: s.folder, Suite: emm.New(), Now: s.p.Now, Logger: s.log, Prepare: s.prepare,
			Listen: s.listen, Waiting: s.wait,
		}
		return false, founder.Run(ctx)
	case state.Token != "":
		return false, s.fetchRelease(ctx, state)
	}
	s.wait(ctx, s.p.Out.Text("Run gateway region create, join or restore in this node's folder. / "+
		"请在本节点的目录中执行 gateway region create、join 或 restore。"))
	return false, nil
}

func removeIfThere(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (s *setupRun) fetchRelease(ctx context.Context, state setup.State) error {
	release, waiting, err := s.test.Join(ctx, state, emm.New(), s.p.Now(), false)
	if err != nil {
		s.wait(ctx, err.Error())
		if _, rejected := errors.AsType[*setup.RefusalError](err); rejected {
			s.test.Close()
			s.awaitToken(ctx, state.Token)
		}
		return nil
	}
	if release == nil {
		s.wait(ctx, waiting.Join())
		return nil
	}
	c, err := s.stage(release)
	if err == nil && release.Restore != nil {
		_, err = s.restore(ctx, c, release.Restore, release.Restored)
	}
	if err != nil {
		return err
	}
	return s.folder.Commit()
}

// awaitToken returns when the node has another token, or after rejectedPause.
func (s *setupRun) awaitToken(ctx context.Context, old string) {
	ctx, cancel := context.WithTimeout(ctx, rejectedPause)
	defer cancel()
	for ; ctx.Err() == nil; leader.Pause(ctx, setup.LookEvery) {
		if state, err := s.folder.ReadState(); err != nil || state.Token != old {
			return
		}
	}
}

// stage writes a release into the folder. The keys are encrypted with this node's own key-encryption key.
func (s *setupRun) stage(r *setup.Release) (config.Config, error) {
	c, err := s.folder.Stage(r, s.dataDir)
	if err != nil || len(r.Kit.Keys.Copied) == 0 { // a key module without a device has the keys
		return c, err
	}
	return c, withNodeKeys(s.p, s.folder, func(ring keycmd.NodeKeys) error { return keycmd.StoreKeys(s.p, ring, r) })
}

// prepare stages the founder's own folder.
func (s *setupRun) prepare(ctx context.Context, g *setup.Founding) (*setup.Prepared, error) {
	prepare := s.prepareRegion
	if g.Draft.Locked != nil {
		prepare = s.prepareRestore
	}
	out, err := prepare(ctx, g)
	if err != nil {
		return nil, err
	}
	own, err := out.ReleaseFor(new(g.Plan()), 0, s.p.Now())
	if err != nil {
		return nil, err
	}
	c, err := s.stage(own)
	for _, x := range g.Draft.Plan.Platforms {
		// The region must warn about a certificate's expiry even if the platform has never used it.
		chain, unread := textfile.Read(filepath.Join(s.folder.Path(platformsFolder), x.Name+".crt"), textfile.SmallMax)
		if err = cmp.Or(err, unread); err == nil {
			err = certkeeper.Seed(c.DataDir, x.Name, chain)
		}
	}
	return out, err
}

func (s *setupRun) prepareRegion(_ context.Context, g *setup.Founding) (*setup.Prepared, error) {
	out := &setup.Prepared{Kit: kit.Kit{Files: maps.Clone(g.Draft.Files)}}
	maps.Copy(out.Kit.Files, g.Draft.Reply)
	events, err := s.folder.Events()
	if err == nil {
		out.Kit.Files[setupName], err = json.Marshal(setup.File{
			Plan: g.Plan(), Approvals: g.Approvals(), Content: g.Draft.Content, Events: events,
		})
	}
	if err != nil {
		return nil, err
	}
	return out, withNodeKeys(s.p, s.folder, func(ring keycmd.NodeKeys) error {
		issuer, failed := tlsca.OpenIssuer(ring, g.Draft.Issuer.Key, g.Draft.Issuer.Sealed)
		if out.CA = issuer.Nodes; failed == nil {
			out.Kit.Keys, failed = kit.CopyKeys(ring)
		}
		for i := 0; i < len(g.Draft.Plan.Platforms) && failed == nil; i++ {
			failed = s.issueForPlatform(issuer.Platforms, g.Draft.Plan.Platforms[i])
		}
		return failed
	})
}

func (s *setupRun) issueForPlatform(ca tlsca.CA, x setup.Platform) error {
	chain, err := ca.Issue(tlsca.Leaf{Name: x.Name, Public: x.TLS}, s.p.Now())
	if err = errors.Join(err, os.MkdirAll(s.folder.Path(platformsFolder), 0o700)); err != nil {
		return err
	}
	return setup.Folder(s.folder.Path(platformsFolder)).Write(x.Name+".crt", chain)
}

// joinWithToken generates the node's keys, and claims its place. The waiting node then fetches its release.
func (n newNode) joinWithToken(ctx context.Context, p *cli.Program, t setup.Token) error {
	state, err := n.begin(p, t.Node, false)
	if err != nil {
		return err
	}
	if state.Draft != nil {
		return refuseOccupied(n.Dir)
	}
	if err = n.folder().WriteState(state); err != nil { // the token is bound to these keys as soon as it is used
		return err
	}
	state.Token = t.String()
	if err = claimPlace(ctx, p, state); err != nil {
		return cli.WithStatus(cli.ErrRefused, err)
	}
	if err = n.folder().WriteState(state); err != nil {
		return err
	}
	return printNodeFingerprint(p, state.Keys)
}

// claimPlace retries for a short time, because the first node may have been started only just before.
func claimPlace(ctx context.Context, p *cli.Program, state setup.State) error {
	const patience = 20 * time.Second
	var told sync.Once
	for end := time.Now().Add(patience); ; leader.Pause(ctx, setup.LookEvery) {
		_, _, err := state.Join(ctx, emm.New(), p.Now(), false)
		if _, rejected := errors.AsType[*setup.RefusalError](err); err == nil || rejected || ctx.Err() != nil ||
			time.Now().After(end) {
			return err
		}
		told.Do(func() {
			p.Warn("Waiting for the node that issued the token. / 正在等待签发该令牌的节点。\n")
		})
	}
}
