package setupcmd

// This file has the command by which security officers switch the upkeep on.

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/keycmd"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/support/textfile"
)

type regionUpkeep struct {
	cli.RemoteFlags

	Safe      string   `arg:"" help:"The region's offline folder. A missing recovery.key is created in it."`
	Officers  []string `placeholder:"CARD" help:"Cards of two or more security officers. Needed the first time."`
	OutsideCA bool     `name:"outside-ca" help:"Use no online CA, because an outside CA issues the TLS certificates."`
	safeFlag
}

// Run proposes the upkeep.
func (c *regionUpkeep) Run(ctx context.Context, p *cli.Program) error {
	if info, err := os.Stat(c.Safe); err != nil || !info.IsDir() {
		return cli.UsageErrorf("%s is not a folder: specify the region's offline folder / %[1]s 不是目录：请指定本统筹区的离线目录", c.Safe)
	}
	var order admin.UpkeepOrder
	for _, file := range c.Officers {
		card, err := readOfficerCard(file)
		if err != nil {
			return err
		}
		order.Officers = append(order.Officers, card)
	}
	offline, err := unlockSafe(p, c.Safe, c.SafePassphraseFile)
	if err != nil {
		return err
	}
	if !c.OutsideCA {
		var failed error
		order.Nodes, err = c.deriveCA(p, offline, cli.NodesCA)
		if order.Platforms, failed = c.deriveCA(p, offline, platformsCA); err != nil || failed != nil {
			return errors.Join(err, failed, cli.RefuseWith("specify the folder that contains authority/, or use --outside-ca",
				"请指定含有 authority/ 的目录，或使用 --outside-ca"))
		}
	}
	path := filepath.Join(c.Safe, recoveryKeyName)
	key, err := offline.openRecoveryKey(path, true)
	if err == nil {
		err = offline.lock(p)
	}
	if err != nil {
		return err
	}
	order.Offline, order.SafeEncrypted = key.Public(), true
	if err = p.Print("%s: keep this recovery key offline. Its public key: %s\n", path,
		base64.StdEncoding.EncodeToString(order.Offline)); err != nil {
		return err
	}
	_, err = c.Remote.DoJSON(ctx, p, http.MethodPost, admin.UpkeepPath, order)
	return err
}

func readOfficerCard(file string) (admin.OfficerCard, error) {
	text, err := textfile.Read(file, textfile.SmallMax)
	if err != nil {
		return admin.OfficerCard{}, cli.UsageErrorf("%w", err)
	}
	var card operator.Card
	if json.Unmarshal(text, &card) != nil || card.Recovery == nil {
		return admin.OfficerCard{}, cli.RefuseWith(
			"%s has no recovery key: create it with gateway operators enroll --officer",
			"%s 不含恢复密钥：请用 gateway operators enroll --officer 生成", file)
	}
	return admin.OfficerCard{Name: card.Name, Recovery: *card.Recovery}, nil
}

func (c *regionUpkeep) deriveCA(p *cli.Program, offline *safe, name string) (*admin.OnlineCA, error) {
	path := filepath.Join(c.Safe, authorityFolder, name)
	certificate, err := textfile.Read(path+".crt", keycmd.PEMFileMax)
	if err != nil {
		return nil, err
	}
	key, err := offline.read(path + ".key")
	if err != nil {
		return nil, err
	}
	online, err := tlsca.CA{Root: certificate, Certificate: certificate, Key: key}.Online(p.Now())
	if err != nil {
		return nil, cli.Errorf("%s: %w", path, err)
	}
	if online.IsRoot() {
		p.Warn("warning: %s.crt allows no CA below it, so the nodes get the key of this root\n", path)
	}
	return &admin.OnlineCA{
		Root: string(online.Root), Certificate: string(online.Certificate), Key: string(online.Key),
	}, nil
}
