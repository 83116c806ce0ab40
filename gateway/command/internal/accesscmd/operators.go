package accesscmd

// This file has the commands about operators.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/support/textfile"
)

// OperatorCommands are the commands of gateway operators.
type OperatorCommands struct {
	Enroll opEnroll `cmd:"" help:"Create an operator's key, and a registration for the security officers."`
	List   opList   `cmd:"" help:"List all operators."`
	Add    opAdd    `cmd:"" help:"Add an operator, or change role, key or passphrase (two security officers)."`

	Lock   operatorChange `cmd:"" help:"Lock an operator immediately, and end their sessions."`
	Unlock operatorChange `cmd:"" help:"Unlock an operator (two security officers)."`
	Remove operatorChange `cmd:"" help:"Remove an operator permanently."`
}

type opList struct{ cli.RemoteList }

// Run prints a line for each operator.
func (l *opList) Run(ctx context.Context, p *cli.Program) error {
	if l.WantsJSON() {
		return l.Remote.CopyAnswer(ctx, p, "/admin/v1/operators")
	}
	all, err := cli.GetAnswer[admin.Operators](ctx, p, l.Remote, "/admin/v1/operators")
	if err != nil {
		return err
	}
	for _, o := range all.Operators {
		locked := ""
		if o.LockedUntil != nil {
			locked = o.LockedUntil.Format(time.RFC3339Nano)
		}
		if o.Token {
			locked = strings.TrimSpace("UKey " + locked)
		}
		err = errors.Join(err, p.Print("%-24q %-18q %-8q sessions %d %s\n", o.Name, o.Role, o.State, o.Sessions, locked))
	}
	return err
}

type opAdd struct {
	cli.RemoteFlags

	File string `arg:"" help:"Registration, from gateway operators enroll."`
	Role string `required:"" enum:"observer,operator,security_officer,auditor" help:"Role: ${enum}."`
}

// Run proposes the operator.
func (a *opAdd) Run(ctx context.Context, p *cli.Program) error {
	data, err := cli.ParseFile(a.File, textfile.SmallMax, textfile.DecodeText)
	if err != nil {
		return cli.UsageErrorf("%w", err)
	}
	var card operator.Card
	if json.Unmarshal(data, &card) != nil || card.Check(emm.New()) != nil {
		return cli.RefusedErrorf("%s is not a correctly signed registration: create one with gateway operators enroll",
			a.File)
	}
	in := admin.Enrollment{Registration: card.Registration, Role: operator.Role(a.Role)}
	if in.Role == operator.RoleSecurity {
		in.Recovery = card.Recovery
	} else if card.Recovery != nil && card.Digest(emm.New().Sum) != nil { // The approver would see another fingerprint.
		return cli.RefuseWith("%s is a security officer's card: for another role, its owner must enroll without --officer",
			"%s 是安全管理员的登记文件：担任其他角色时，请本人不加 --officer 重新登记", a.File)
	}
	if len(card.Certificate) > 0 {
		if err = a.addCertificate(ctx, p, &card, &in); err != nil {
			return err
		}
	}
	p.Warn("Fingerprint, to compare with the card's owner / 登记文件的指纹，请与本人核对: %s\n",
		papers.Fingerprint(emm.New(), card.Identity(emm.New().Sum)))
	if err = confirmFingerprint(ctx, p); err != nil {
		return err
	}
	_, err = a.Remote.DoJSON(ctx, p, http.MethodPost, "/admin/v1/operators", in)
	return err
}

func confirmFingerprint(ctx context.Context, p *cli.Program) error {
	return p.Confirm(ctx, "Has the owner confirmed this fingerprint?", "持有人是否已确认该指纹？")
}

// addCertificate shows whose certificate a card has, and adds it for a node that checks it.
func (a *opAdd) addCertificate(ctx context.Context, p *cli.Program, card *operator.Card, in *admin.Enrollment) error {
	c, err := cert.Parse(card.Certificate)
	if err != nil || !bytes.Equal(c.Public, card.Public) {
		return cli.RefusedErrorf("%s is not a correctly signed registration: create one with gateway operators enroll",
			a.File)
	}
	p.Warn("Subject of the certificate / 证书主体: %s\n", cli.DropControls(c.Subject))
	node, err := cli.GetAnswer[admin.Operators](ctx, p, a.Remote, "/admin/v1/operators")
	if node.ChecksCertificates {
		in.Certificate = c.Raw
	} else if err == nil {
		p.WarnUncheckedCertificate()
	}
	return err
}

// operatorChange is a command that changes one operator: the node's call has the same name as the command.
type operatorChange struct {
	cli.RemoteFlags
	cli.ReasonFlag

	Name string `arg:"" help:"Name of the operator."`
}

// Run makes the change, or proposes it.
func (n *operatorChange) Run(ctx context.Context, p *cli.Program, command *kong.Context) error {
	_, err := n.Remote.WithReason(n.Reason).DoJSON(ctx, p, http.MethodPost,
		"/admin/v1/operators/"+url.PathEscape(n.Name)+"/"+command.Selected().Name, nil)
	if err == nil {
		p.Warn("The change is in effect. / 变更已生效。\n")
	}
	return err
}
