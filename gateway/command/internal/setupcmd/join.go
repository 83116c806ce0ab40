package setupcmd

// This file has the command gateway region join. Its older form brings into the folders of gateway region init what
// other people have made.

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/authority"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/command/internal/kafkacmd"
	"gongji/gateway/command/internal/mail"
	"gongji/gateway/command/internal/nodecmd"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/support/textfile"
)

type regionJoin struct {
	Folder string `arg:"" name:"token" help:"The node's token. With --officers, a folder from gateway region init."`
	newNode
	authority.OfficeFolder

	Officers []string `placeholder:"FILE" help:"Complete a folder of region init with these two officers' registrations."`
}

// Run joins with a token, or completes the folders of gateway region init.
func (c *regionJoin) Run(ctx context.Context, p *cli.Program) error {
	if len(c.Officers) > 0 {
		if c.nodeModule != (nodeModule{}) {
			return cli.UsageErrorf("--keys and the PIN files cannot be combined with --officers")
		}
		return c.completeFolders(p)
	}
	t, ok := setup.ParseToken(c.Folder)
	if !ok {
		return cli.UsageErrorf("this is not a complete token: copy the whole line that gateway region create has printed. " +
			"A folder from gateway region init needs --officers / 令牌不完整：请完整复制 gateway region create 输出的那一行；" +
			"gateway region init 生成的目录须加 --officers")
	}
	return c.joinWithToken(ctx, p, t)
}

// completeFolders looks at all nodes before it writes to one. It can be repeated with the same files.
func (c *regionJoin) completeFolders(p *cli.Program) error {
	configs, err := fs.Glob(os.DirFS(c.Folder), "*/"+nodecmd.ConfigName)
	if err != nil || len(configs) == 0 {
		return refuseRegionFolder(c.Folder)
	}
	roots, d, err := c.readAnswer(p)
	if err != nil {
		return err
	}
	officers, err := c.encodeOfficers()
	if err != nil {
		return err
	}
	changes, added := folderContent{}, folderContent{mail.DirectoryName: d.Signed(), operatorsName: officers}
	for _, file := range configs {
		if err = planJoin(changes, filepath.Join(c.Folder, file), roots, added); err != nil {
			return err
		}
	}
	for path, content := range changes {
		if err = cli.ReplaceFile(path, content, 0o600); err != nil {
			return err
		}
	}
	return errors.Join(mail.PrintFingerprint(p, c.Path(mail.RootsName), roots), p.Print(
		"Confirm the fingerprint with the federation authority. Move each node's folder to its machine, and run there "+
			"/ 请与联盟办公室核对指纹，将各节点目录移至其主机并执行: gateway check --config %s\n", nodecmd.ConfigName))
}

// readAnswer reads the office's roots and directory, which must list the keys that this region has asked for.
func (c *regionJoin) readAnswer(p *cli.Program) (federation.Roots, *federation.Directory, error) {
	if c.PreviousFile() == "" {
		return federation.Roots{}, nil, cli.RefuseWith(
			"%s does not exist: wait for gateway office publish, or check --office",
			"%s 不存在：请等待 gateway office publish，或核对 --office", c.Path(mail.DirectoryName))
	}
	roots, err := cli.ParseFile(c.Path(mail.RootsName), config.FileMax, authority.ParseRoots)
	if err != nil {
		return roots, nil, err
	}
	d, err := authority.ReadSignedBy(cli.NewChecker(), roots, c.Path(mail.DirectoryName))
	if err == nil {
		err = kafkacmd.AcceptDirectory(p, d, nil, true)
	}
	if err != nil {
		return roots, nil, errors.Join(err, cli.RefuseWith("ask the federation authority to send both files again",
			"请向联盟办公室重新索取两个文件"))
	}
	request, err := cli.ParseFile(filepath.Join(c.Folder, mail.RequestName), authority.DraftMax,
		cli.ParseJSON[mail.AdmissionRequest])
	for _, k := range request.Offer.Keys {
		if listed, _ := d.Key(request.Offer.Code, k.ID); listed.Revoked || !bytes.Equal(listed.Public, k.Public) {
			return roots, nil, cli.RefuseWith("the directory does not list the keys of %s: ask the federation authority to "+
				"admit its request.json",
				"目录未列入 %s 的密钥：请联盟办公室受理其 request.json", c.Folder)
		}
	}
	return roots, d, err
}

func (c *regionJoin) encodeOfficers() ([]byte, error) {
	var officers []admin.Enrollment
	for _, file := range c.Officers {
		card, err := cli.ParseFile(file, config.FileMax, mail.ParseMailed[operator.Registration])
		if err != nil || card.Check(emm.New()) != nil {
			return nil, errors.Join(err, cli.RefuseWith("%s is not a valid registration: create one with gateway operators "+
				"enroll",
				"%s 不是有效的登记文件：请用 gateway operators enroll 生成", file))
		}
		officers = append(officers, admin.Enrollment{Registration: card, Role: operator.RoleSecurity})
	}
	if err := nodecmd.RequireTwoOfficers(officers); err != nil {
		return nil, err
	}
	return json.MarshalIndent(map[string]any{"officers": officers}, "", "  ")
}

// planJoin adds to changes what one node lacks. Its configuration is only appended to: somebody may have edited it.
func planJoin(changes folderContent, file string, roots federation.Roots, added folderContent) error {
	for name, content := range added {
		path := filepath.Join(filepath.Dir(file), name)
		if old, err := textfile.Read(path, authority.DraftMax); errors.Is(err, fs.ErrNotExist) {
			changes[path] = content
		} else if !bytes.Equal(old, content) {
			return cli.RefuseWith("%s already exists with different content and will not be overwritten: remove it if it is "+
				"wrong",
				"已有内容不同的 %s，不会覆盖：如其有误请先删除", path)
		}
	}
	section := fmt.Appendf(nil, "\n# The federation's directory, and the keys of those who sign it.\n"+
		"directory:\n  file: %s\n  threshold: %d\n  roots:\n", mail.DirectoryName, roots.Threshold)
	for _, k := range roots.Keys {
		section = fmt.Appendf(section, "    - {id: %q, public: %q}\n", k.ID, base64.StdEncoding.EncodeToString(k.Public))
	}
	text, err := textfile.Read(file, config.FileMax)
	if err != nil || bytes.Contains(text, section) {
		return err
	}
	c, err := config.Read(file)
	if c.Directory.File != "" || len(c.Directory.Roots) > 0 {
		return cli.RefuseWith("%s already has a different directory section, which will not be overwritten: remove it if it "+
			"is wrong",
			"%s 已有不同的 directory 配置，不会覆盖：如其有误请先删除", file)
	}
	changes[file] = append(text, section...)
	return err
}
