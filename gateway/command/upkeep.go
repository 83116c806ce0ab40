package command

// This file has the commands by which security officers switch the upkeep on, renew keys and veto them.

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v4"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/support/textfile"
)

type regionUpkeep struct {
	remote

	Safe      string   `arg:"" help:"The region's offline folder. A missing recovery.key is created in it."`
	Officers  []string `placeholder:"CARD" help:"Cards of two or more security officers. Needed the first time."`
	OutsideCA bool     `name:"outside-ca" help:"Use no online CA, because an outside CA issues the TLS certificates."`
}

// Run proposes the upkeep.
func (c *regionUpkeep) Run(ctx context.Context, p *Program) error {
	if info, err := os.Stat(c.Safe); err != nil || !info.IsDir() {
		return usageErrorf("%s is not a folder: specify the region's offline folder / %[1]s 不是目录：请指定本统筹区的离线目录", c.Safe)
	}
	var order admin.UpkeepOrder
	for _, file := range c.Officers {
		card, err := readOfficerCard(file)
		if err != nil {
			return err
		}
		order.Officers = append(order.Officers, card)
	}
	if !c.OutsideCA {
		var err, failed error
		order.Nodes, err = c.deriveCA(p, nodesCA)
		if order.Platforms, failed = c.deriveCA(p, platformsCA); err != nil || failed != nil {
			return errors.Join(err, failed, refuseWith("specify the folder that contains authority/, or use --outside-ca",
				"请指定含有 authority/ 的目录，或使用 --outside-ca"))
		}
	}
	path := filepath.Join(c.Safe, recoveryKeyName)
	key, err := openRecoveryKey(path, true)
	if err != nil {
		return err
	}
	order.Offline = key.Public()
	if err = p.print("%s: keep this recovery key offline. Its public key: %s\n", path,
		base64.StdEncoding.EncodeToString(order.Offline)); err != nil {
		return err
	}
	_, err = c.doJSON(ctx, p, http.MethodPost, admin.UpkeepPath, order)
	return err
}

func readOfficerCard(file string) (admin.OfficerCard, error) {
	text, err := textfile.Read(file, textfile.SmallMax)
	if err != nil {
		return admin.OfficerCard{}, usageErrorf("%w", err)
	}
	var card operator.Card
	if json.Unmarshal(text, &card) != nil || card.Recovery == nil {
		return admin.OfficerCard{}, refuseWith("%s has no recovery key: create it with gateway operators enroll --officer",
			"%s 不含恢复密钥：请用 gateway operators enroll --officer 生成", file)
	}
	return admin.OfficerCard{Name: card.Name, Recovery: *card.Recovery}, nil
}

func (c *regionUpkeep) deriveCA(p *Program, name string) (*admin.OnlineCA, error) {
	path := filepath.Join(c.Safe, authorityFolder, name)
	certificate, err := textfile.Read(path+".crt", pemFileMax)
	if err != nil {
		return nil, err
	}
	key, err := textfile.Read(path+".key", pemFileMax)
	if err != nil {
		return nil, err
	}
	online, err := tlsca.CA{Root: certificate, Certificate: certificate, Key: key}.Online(p.now())
	if err != nil {
		return nil, errorf("%s: %w", path, err)
	}
	if online.IsRoot() {
		p.warn("warning: %s.crt allows no CA below it, so the nodes get the key of this root\n", path)
	}
	return &admin.OnlineCA{
		Root: string(online.Root), Certificate: string(online.Certificate), Key: string(online.Key),
	}, nil
}

type keysRenew struct {
	remote

	Reason string `xor:"step" required:"" placeholder:"TEXT" help:"Start a renewal, with this reason for the audit log."`
	Out    string `xor:"step" required:"" placeholder:"FILE" help:"Write the request of the renewal that has started."`
}

// requestWait is how long the command waits until the nodes and the backup have new keys.
const requestWait = 30 * time.Second

// Run proposes a renewal, or fetches its request.
func (c *keysRenew) Run(ctx context.Context, p *Program) error {
	if c.Out == "" {
		_, err := c.withReason(c.Reason).doJSON(ctx, p, http.MethodPost, admin.RenewalPath, nil)
		if errors.Is(err, ErrWaits) {
			p.warn("After the approval, run gateway keys renew --out FILE.\n")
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
		err = replaceFile(c.Out, append(r.Request, '\n'), publicMode)
	}
	if err != nil {
		return err
	}
	by := strings.Join(paper.Body.Officers, ", ")
	if by == "" {
		by = p.out.Text("the schedule")
	}
	return p.print("%s: request for the keys %s and %s, ordered by %s on %s\nFingerprint: %s\n"+
		"Send the file to the federation authority, and read the fingerprint to it by telephone.\n",
		c.Out, r.Sign, r.Seal, by, beijingTime(r.Ordered), paper.Fingerprint(emm.New()))
}

func (c *keysRenew) fetchRequest(ctx context.Context, p *Program) (admin.Renewal, error) {
	r, err := fetchAnswer[admin.Renewal](ctx, p, c.remote, http.MethodGet, admin.RenewalPath, nil)
	switch {
	case err != nil:
		return r, backoff.Permanent(err)
	case r.Stage == admin.RenewalPreparing:
		return r, refuseWith("a node or the backup does not have the new keys yet: see gateway status, and retry",
			"有节点或备份尚未持有新密钥：请查看 gateway status 后重试")
	case r.Stage != admin.RenewalRequested:
		return r, backoff.Permanent(refuseWith(
			"no renewal is waiting for the federation authority: start one with gateway keys renew --reason TEXT",
			"没有等待联盟办公室处理的换发：请用 gateway keys renew --reason TEXT 发起"))
	}
	return r, nil
}

type keysVeto struct {
	remote
	reasonFlag

	IDs []string `arg:"" name:"key-id" help:"IDs of the keys, from gateway status."`
}

// Run vetoes the keys.
func (c *keysVeto) Run(ctx context.Context, p *Program) error {
	done, err := fetchAnswer[admin.Veto](ctx, p, c.withReason(c.Reason), http.MethodPost, admin.VetoPath,
		admin.Veto{Keys: c.IDs})
	if err != nil {
		return err
	}
	return p.print("vetoed: %s\nCall the federation authority now. It must revoke listed keys before they become valid.\n",
		strings.Join(done.Keys, " "))
}
