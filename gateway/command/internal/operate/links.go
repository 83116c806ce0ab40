package operate

import (
	"context"
	"net/http"
	"net/url"

	"gongji/gateway/client/admin"
	"gongji/gateway/command/internal/cli"
)

// LinkCommands are the commands about the links with other regions.
type LinkCommands struct {
	List linkList `cmd:"" help:"Show each link's status, route, sequence numbers and epoch."`

	Begin linkBegin `cmd:"" help:"Start a new epoch with a peer (dual control)."`

	Resume      linkResume      `cmd:"" help:"Accept the new epoch of a peer that has restarted the link (dual control)."`
	Differences linkDifferences `cmd:"" help:"List every hold, leg and refund that differs between the two regions."`

	Accept linkAccept `cmd:"" help:"Confirm that the differences are resolved, and allow new holds (dual control)."`
}

// linkPeer names the other region of a link.
type linkPeer struct {
	cli.RemoteFlags
	cli.ReasonFlag

	Peer string `arg:"" help:"Code of the peer region, such as 310000."`
}

func (l *linkPeer) changeLink(ctx context.Context, p *cli.Program, what, done string) error {
	_, err := l.Remote.WithReason(l.Reason).DoJSON(ctx, p, http.MethodPost,
		"/admin/v1/links/"+url.PathEscape(l.Peer)+"/"+what, nil)
	if err != nil {
		return err // ErrWaits if a second person must approve
	}
	return p.Print("%s: %s\n", l.Peer, p.Out.Text(done))
}

type linkBegin struct{ linkPeer }

// Run begins a new epoch.
func (l *linkBegin) Run(ctx context.Context, p *cli.Program) error {
	return l.changeLink(ctx, p, "epoch",
		"a new epoch has begun. See gateway links list, or gateway recovery show after a restore.")
}

type linkResume struct{ linkPeer }

// Run accepts the peer's new epoch.
func (l *linkResume) Run(ctx context.Context, p *cli.Program) error {
	return l.changeLink(ctx, p, "resume",
		"the link resumed in the new epoch, and both regions are comparing their records")
}

type linkAccept struct{ linkPeer }

// Run accepts the differences.
func (l *linkAccept) Run(ctx context.Context, p *cli.Program) error {
	return l.changeLink(ctx, p, "accept", "the differences are accepted")
}

type linkDifferences struct {
	linkPeer
	cli.OutputFlag
}

// Run prints a line for each difference.
func (l *linkDifferences) Run(ctx context.Context, p *cli.Program) error {
	if l.WantsJSON() {
		return l.Remote.CopyAnswer(ctx, p, "/admin/v1/links/"+url.PathEscape(l.Peer)+"/differences")
	}
	all, err := cli.GetAnswer[admin.Differences](ctx, p, l.Remote,
		"/admin/v1/links/"+url.PathEscape(l.Peer)+"/differences")
	if err != nil {
		return err
	}
	unknown := func(state, amount string) string {
		if state == "" {
			return p.Out.Text("unknown")
		}
		return state + " " + amount
	}
	for _, d := range all.Differences {
		here, there := unknown(d.Here, d.AmountHere), unknown(d.There, d.AmountThere)
		err = p.Print("%s %s: here %s, there %s\n", d.Kind, d.ID, here, there)
		if err != nil {
			return err
		}
	}
	return p.Print("%d differences; compared: %t\n", all.Found, all.Compared)
}
