package command

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"gongji/gateway/client/admin"
)

// links are the commands about the links with other regions.
type links struct {
	List linkList `cmd:"" help:"Show each link's sequence numbers and epoch, and why new holds are blocked."`

	Begin linkBegin `cmd:"" help:"Start a new epoch with a peer, or a recovery after a restore (dual control)."`

	Resume      linkResume      `cmd:"" help:"Accept the new epoch of a peer that has restarted the link (dual control)."`
	Differences linkDifferences `cmd:"" help:"List every hold, leg and refund that differs between the two regions."`

	Accept linkAccept `cmd:"" help:"Confirm that the differences are resolved, and allow new holds (dual control)."`
}

// linkPeer names the other region of a link.
type linkPeer struct {
	remote
	reasonFlag

	Peer string `arg:"" help:"Code of the peer region, such as 310000."`
}

func (l *linkPeer) changeLink(ctx context.Context, p *Program, what, done string) error {
	_, err := l.withReason(l.Reason).doJSON(ctx, p, http.MethodPost,
		"/admin/v1/links/"+url.PathEscape(l.Peer)+"/"+what, nil)
	if err != nil {
		return err // ErrWaits if a second person must approve
	}
	return p.print("%s: %s\n", l.Peer, done)
}

type linkBegin struct{ linkPeer }

// Run begins a new epoch.
func (l *linkBegin) Run(ctx context.Context, p *Program) error {
	return l.changeLink(ctx, p, "epoch",
		"a new epoch has begun. See gateway links list, or gateway recovery show after a restore.")
}

type linkResume struct{ linkPeer }

// Run accepts the peer's new epoch.
func (l *linkResume) Run(ctx context.Context, p *Program) error {
	return l.changeLink(ctx, p, "resume",
		"the link resumed in the new epoch, and both regions are comparing their records")
}

type linkAccept struct{ linkPeer }

// Run accepts the differences.
func (l *linkAccept) Run(ctx context.Context, p *Program) error {
	return l.changeLink(ctx, p, "accept", "the differences are accepted")
}

type linkList struct{ remoteList }

// Run prints a line for each link.
func (l *linkList) Run(ctx context.Context, p *Program) error {
	if l.wantsJSON() {
		return l.copyAnswer(ctx, p, "/admin/v1/links")
	}
	all, err := fetchAnswer[admin.Links](ctx, p, l.remote, http.MethodGet, "/admin/v1/links", nil)
	if err != nil {
		return err
	}
	for _, x := range all.Links {
		state := describeLink(&x, all.FromLeader)
		line := fmt.Sprintf("%s  %s  out epoch %d, %d waiting; in epoch %d, %d applied", x.Region, state, x.OutEpoch,
			x.Waiting, x.InEpoch, x.Applied)
		if r := x.Recovery; r != nil {
			line += fmt.Sprintf("; compared here %t, there %t; %d differences", r.Compared, r.PeerCompared, r.Differences)
		}
		if err = p.print("%s\n", line); err != nil {
			return err
		}
	}
	return nil
}

// describeLink says "goes on" only of a region that was heard just now, and with which payments may begin.
func describeLink(l *admin.Link, fromLeader bool) string {
	var troubles []string
	switch {
	case l.Stopped != "":
		troubles = append(troubles, "stopped: "+l.Stopped)
	case l.Paused:
		troubles = append(troubles, "已暂停 paused by operators")
	case l.Closed:
		troubles = append(troubles, "未开通 closed by directory or rules")
	}
	switch {
	case l.Heard.IsZero() && fromLeader && !l.Reachable:
		troubles = append(troubles, "无法连通 unreachable")
	case l.Heard.IsZero():
		troubles = append(troubles, "是否连通未知 reachability unknown")
	case !l.Reachable:
		troubles = append(troubles, "无法连通 unreachable since "+beijingTime(l.Heard))
	}
	return cmp.Or(strings.Join(troubles, ", "), "active")
}

type linkDifferences struct {
	linkPeer
	outputFlag
}

// Run prints a line for each difference.
func (l *linkDifferences) Run(ctx context.Context, p *Program) error {
	if l.wantsJSON() {
		return l.copyAnswer(ctx, p, "/admin/v1/links/"+url.PathEscape(l.Peer)+"/differences")
	}
	all, err := fetchAnswer[admin.Differences](ctx, p, l.remote, http.MethodGet,
		"/admin/v1/links/"+url.PathEscape(l.Peer)+"/differences", nil)
	if err != nil {
		return err
	}
	unknown := func(state, amount string) string {
		if state == "" {
			return "unknown"
		}
		return state + " " + amount
	}
	for _, d := range all.Differences {
		here, there := unknown(d.Here, d.AmountHere), unknown(d.There, d.AmountThere)
		err = p.print("%s %s: here %s, there %s\n", d.Kind, d.ID, here, there)
		if err != nil {
			return err
		}
	}
	return p.print("%d differences; compared: %t\n", all.Found, all.Compared)
}
