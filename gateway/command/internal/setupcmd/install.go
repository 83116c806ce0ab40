package setupcmd

// This file has gateway region install, which gives the first node the federation authority's reply.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/trust"
	"gongji/internal/bilingual"
)

type regionInstall struct {
	File string `arg:"" help:"The reply, from gateway office publish."`
	nodeFolder
}

// Run checks the reply and the Kafka login in it. If nothing else is missing, it waits until the region is ready.
func (c *regionInstall) Run(ctx context.Context, p *cli.Program) error {
	f := c.folder()
	if f.Has(nodecmd.ConfigName) && f.Has(setupName) {
		done, err := cli.ParseFile(f.Path(setupName), setup.FileMax, cli.ParseJSON[setup.File])
		if err == nil {
			_, _, err = c.readOwnReply(p, &done.Plan)
		}
		if err != nil {
			return err
		}
		return awaitNewNode(ctx, p, f)
	}
	g, err := f.ReadFounding(emm.New())
	if err != nil || g.Draft == nil || g.Draft.Request == nil {
		return cmp.Or(err, cli.RefuseWith("%s is not the folder of gateway region create: specify that folder with --dir",
			"%s 不是 gateway region create 使用的目录：请用 --dir 指定该目录", c.Dir))
	}
	if _, _, err = c.readOwnReply(p, &g.Draft.Plan); err != nil {
		return err
	}
	if !g.IsReleased() {
		if g.Draft.Reply, err = c.readReply(ctx, p, g.Draft); err != nil {
			return err
		}
		installed := setup.Event{At: p.Now(), What: "reply_installed", Object: g.Draft.Plan.Request}
		if err = errors.Join(f.Note(installed), f.WriteState(g.State)); err != nil {
			return err
		}
	}
	if err = p.Print("The reply is installed. / 答复已安装。\n"); err != nil || g.NextStep().EN != "" {
		return errors.Join(err, nodecmd.PrintWaiting(p, g.Waiting()))
	}
	return awaitNewNode(ctx, p, f)
}

// readOwnReply rejects the reply to another request. It verifies no signature.
func (c *regionInstall) readOwnReply(p *cli.Program, plan *setup.Plan) ([]byte, papers.Paper[papers.Admission], error) {
	reply, err := cli.ParseFile(c.File, papers.SizeMax, mail.ParseMailed[papers.Reply])
	if err != nil {
		return nil, papers.Paper[papers.Admission]{}, errors.Join(err, cli.RefuseWith(
			"specify the file that gateway office publish has written for this region",
			"请指定 gateway office publish 为本统筹区生成的文件"))
	}
	admission, err := papers.Read[papers.Admission](reply.Admission)
	var directory bytes.Buffer
	if err = cmp.Or(err, json.Compact(&directory, reply.Directory)); err != nil || admission.Body.Request != plan.Request {
		err = errors.Join(err, c.rejectReply(p, plan, admission))
	}
	return directory.Bytes(), admission, err
}

func (c *regionInstall) rejectReply(p *cli.Program, plan *setup.Plan, admission papers.Paper[papers.Admission]) error {
	e := setup.Event{At: p.Now(), What: setup.ForeignInvitation, Object: admission.Fingerprint(emm.New()), Refused: true}
	return errors.Join(c.folder().Note(e), cli.RefuseWith("%s is not the reply to this region's current request "+
		"from the authority that invited it, or it was edited: use the unchanged file, or send %s.request to the "+
		"federation authority again",
		"%s 不是发出邀请的联盟办公室对本统筹区当前申请的答复，或已被改动：请使用未经改动的文件，或将 %s.request 重新交给联盟办公室",
		c.File, plan.Region))
}

// readReply returns the files that the reply adds to the draft.
func (c *regionInstall) readReply(ctx context.Context, p *cli.Program, d *setup.Draft) (folderContent, error) {
	signed, admission, err := c.readOwnReply(p, &d.Plan)
	if err != nil {
		return nil, err
	}
	request, _ := papers.Read[papers.JoinRequest](d.Request) // gateway region create has checked both
	invitation, _ := papers.Read[papers.Invitation](request.Body.Invitation)
	if err = cmp.Or(admission.Verify(emm.New(), keyOfAuthority(&invitation.Body)),
		checkListing(p, invitation.Body.Roots, signed, request.Body.Offer)); err != nil {
		return nil, errors.Join(err, c.rejectReply(p, &d.Plan, admission))
	}
	files := folderContent{mail.DirectoryName: signed}
	if admission.Body.User != "" {
		err = withNodeKeys(p, c.folder(), func(ring keycmd.NodeKeys) error {
			unwrap := func(wrapped []byte) ([]byte, error) { return ring.Unwrap(request.Body.Offer.Keys[1].ID, wrapped) }
			var failed error
			files[kafkaPasswordName], failed = admission.Body.Password.Open(emm.New(), unwrap, papers.PasswordPurpose)
			return failed
		})
	}
	return files, cmp.Or(err, c.tryLogin(ctx, p, d, files, &admission.Body))
}

// checkListing checks that a directory is acceptable, and lists the keys of an offer.
func checkListing(p *cli.Program, roots federation.Roots, signed []byte, offer federation.Member) error {
	d, err := federation.ReadDirectory(trust.NewChecker(), roots, signed, nil)
	if err != nil {
		return err
	}
	for _, k := range offer.Keys {
		if listed, _ := d.Key(offer.Code, k.ID); listed.Revoked || !bytes.Equal(listed.Public, k.Public) {
			return cli.RefuseWith("the directory does not list the key %s", "目录未列入密钥 %s", k.ID)
		}
	}
	return kafkacmd.AcceptDirectory(p, d, nil, true)
}

// tryLogin adds the configuration with the Kafka login to the files, and checks the region's topics and ACLs with it.
func (c *regionInstall) tryLogin(
	ctx context.Context, p *cli.Program, d *setup.Draft, files folderContent, a *papers.Admission,
) error {
	f := c.folder()
	const scratch = "install.yaml"
	defer func() { _ = removeIfThere(f.Path(scratch)) }() // it has no secret
	err := errors.Join(f.Write(scratch, d.Files[nodecmd.ConfigName]),
		f.Write(mail.DirectoryName, files[mail.DirectoryName]))
	conf, unread := config.Read(f.Path(scratch))
	if d.Login = (config.KafkaSASL{}); a.User != "" {
		d.Login = config.KafkaSASL{Mechanism: a.Mechanism, User: a.User, PasswordFile: kafkaPasswordName}
		conf.Kafka.SASL = d.Login
		err = errors.Join(err, f.Write(kafkaPasswordName, files[kafkaPasswordName]))
	} else if password, there := d.Files[kafkaPasswordName]; there {
		err = errors.Join(err, f.Write(kafkaPasswordName, password))
	}
	for _, name := range []string{kafkaCAName, "kafka.crt", "kafka.key"} {
		if content, there := d.Files[name]; there {
			err = errors.Join(err, f.Write(name, content))
		}
	}
	if err = errors.Join(err, unread, conf.Validate()); err != nil {
		return err
	}
	if files[nodecmd.ConfigName], err = conf.EncodeChanges(); err != nil {
		return err
	}
	conf.MakePathsAbsolute(c.Dir)
	inForce, err := cli.ReadDirectory(conf.Directory.File)
	if err != nil {
		return err
	}
	check := nodecmd.NewChecker(p, conf, inForce)
	check.CheckKafka(ctx)
	return check.Outcome()
}

// awaitNewNode waits until the node in a folder is ready.
func awaitNewNode(ctx context.Context, p *cli.Program, f setup.Folder) error {
	ctx, cancel := context.WithTimeout(ctx, cli.RetryFor)
	defer cancel()
	const tellEvery = 15 * time.Second // A correct region is usually ready sooner.
	var cause error
	for told := time.Now(); ctx.Err() == nil; leader.Pause(ctx, setup.LookEvery) {
		ready, err := checkNewNode(ctx, p, f)
		if ctx.Err() == nil {
			cause = err
		}
		if cause != nil && time.Since(told) > tellEvery {
			p.Warn("Waiting for the region / 正在等待统筹区就绪: %v\n", cause)
			told = time.Now()
		}
		if ready {
			return p.Print("The region is ready. Give each platform ca.crt and its own certificate from %s. / "+
				"统筹区已就绪。请将 ca.crt 和 %[1]s 中各平台的证书交给相应平台。\n", f.Path(platformsFolder))
		}
	}
	return errors.Join(cause, cli.RefuseWith(
		"the region is not ready yet: check that the gateway runs on every node, and run gateway status",
		"统筹区尚未就绪：请确认每个节点都已启动网关，并执行 gateway status"))
}

// checkNewNode reports whether the node is ready. The error says why it is not.
func checkNewNode(ctx context.Context, p *cli.Program, f setup.Folder) (bool, error) {
	if !f.Has(nodecmd.ConfigName) {
		g, err := f.ReadFounding(emm.New())
		if err == nil && g.Draft != nil && g.Waiting().EN != "" {
			waiting := bilingual.Text{EN: cli.DropControls(g.Waiting().EN), ZH: cli.DropControls(g.Waiting().ZH)}
			err = cli.RefuseWith("%s", "%s", waiting)
		}
		return false, err
	}
	c, err := config.Load(f.Path(nodecmd.ConfigName))
	if err != nil {
		return false, err
	}
	own, _ := c.Peer(c.NodeID)
	node := cli.Remote{Admin: "https://" + setup.NodeAt(own.ID, own.Addr).Reach().Admin, CA: c.TLS.CAFile}
	a, err := node.ExchangeCall(ctx, cli.Call{Method: http.MethodGet, Path: "/readyz"})
	if err != nil || a.Code == http.StatusOK {
		return err == nil, err
	}
	state, _ := cli.ParseJSON[admin.Readiness](a.Body) // Any other response has only its status.
	return false, cli.RefusedErrorf("%s", cli.DropControls(cmp.Or(p.Err.SayReadiness(state.Reasons), a.Status)))
}
