package simtest_test

// This file tells when the federation has come to rest after the faults, and then checks every invariant.

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// openWork names something that is still under way, "" if nothing is.
func (b *bookChecker) openWork() string {
	for _, m := range b.w.allMachines() {
		if m.currentRun() == nil {
			return m.id + " is down"
		}
	}
	pages := b.readAll()
	for _, r := range b.w.regions {
		p := pages[r.code]
		if p == nil {
			return r.code + " does not answer"
		}
		for id, pay := range p.payments {
			if !isFinal(pay.State) {
				return fmt.Sprintf("payment %s is %s", id, pay.State)
			}
			for _, l := range pay.Legs {
				if !isFinal(l.State) || l.Refunding != 0 {
					return fmt.Sprintf("leg %s is %s, its payment is %s, %d fen are on their way back", l.HoldID, l.State, pay.State,
						l.Refunding)
				}
			}
		}
		for id, h := range p.holds {
			if (!isFinal(h.State) || h.Refunding != 0) && h.State != "not in the log" && h.Origin != lostRegionCode {
				return fmt.Sprintf("hold %s is %s in %s", id, h.State, r.code)
			}
		}
	}
	return cmp.Or(openWallet(pages), b.openLink(), b.w.openRoute())
}

// openWallet names a wallet whose core system has not caught up with it, or returns "".
func openWallet(pages map[string]*regionAudit) string {
	for _, p := range pages {
		for id, g := range p.grants {
			if g.Reserve != g.Reserved {
				return fmt.Sprintf("wallet %s has %d fen left, but the account holds %d", id, g.Reserve, g.Reserved)
			}
		}
	}
	return ""
}

// peerState is what GET /admin/v1/status says of a link.
type peerState struct {
	Region   string `json:"region"`
	Acked    uint64 `json:"acked"`
	Waiting  uint64 `json:"waiting"`
	Applied  uint64 `json:"applied"`
	Forked   bool   `json:"forked"`
	NewEpoch uint64 `json:"new_epoch"`
}

// openLink names a link that is not idle, "" if all are: everything that was sent is in the other region's log and
// acknowledged.
func (b *bookChecker) openLink() string {
	all := map[string]map[string]peerState{}
	for _, r := range b.w.regions {
		peers, err := b.readPeers(r)
		if err != nil {
			return fmt.Sprintf("links of %s: %v", r.code, err)
		}
		all[r.code] = peers
	}
	for from, peers := range all {
		for to, p := range peers {
			if p.Forked || p.NewEpoch != 0 {
				return fmt.Sprintf("link %s to %s is forked", to, from)
			}
			if back, ok := all[to]; ok && (p.Waiting != 0 || p.Acked != back[from].Applied) {
				return fmt.Sprintf("link %s to %s: acked %d, waiting %d, applied there %d", from, to, p.Acked, p.Waiting,
					back[from].Applied)
			}
		}
	}
	return ""
}

// readPeers reads a region's links from the first node that answers.
func (b *bookChecker) readPeers(r *region) (map[string]peerState, error) {
	err := errDown
	for _, m := range r.machines {
		ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
		status, text, askErr := m.callNode(ctx, true, http.MethodGet, "/admin/v1/status", "")
		cancel()
		if askErr != nil || status != http.StatusOK {
			err = askErr
			continue
		}
		var got struct {
			Peers []peerState `json:"peers"`
		}
		if err = json.Unmarshal([]byte(text), &got); err != nil {
			continue
		}
		out := map[string]peerState{}
		for _, p := range got.Peers {
			out[p.Region] = p
		}
		return out, nil
	}
	return nil, err
}

// checkInvariants checks every invariant over all regions and nodes, at the end of a run.
func (b *bookChecker) checkInvariants() {
	pages := b.readAll()
	if len(pages) < len(b.w.regions) {
		b.w.events.reportFailure("a region does not answer at the end")
		return
	}
	for _, p := range pages {
		b.checkBalances(p)
		b.checkOpenHolds(p)
		b.checkBounds(p)
		b.checkLimits(p)
		b.checkQuotaWithWallets(p)
	}
	b.checkLegsAndHolds(pages)
	if b.expectsLostHold {
		b.checkLostRegionHold(pages)
	}
	for _, r := range b.w.regions {
		b.checkReplicas(r, pages[r.code])
	}
}

// checkReplicas checks I-6: all nodes of a region give the same audit, line by line, and the same digest of their
// state at the same index.
func (b *bookChecker) checkReplicas(r *region, want *regionAudit) {
	digests := map[string]string{}
	said := ""
	for _, m := range r.machines {
		p, err := b.readNode(m)
		if err != nil {
			b.w.events.reportFailure("I-6 %s cannot be read: %v", m.id, err)
			continue
		}
		if said == "" {
			said = p.raw
		}
		if p.raw != said {
			b.w.events.reportFailure("I-6 %s has other books than its region", m.id)
		}
		for index, digest := range b.readDigests(m) {
			if known, ok := digests[index]; ok && known != digest {
				b.w.events.reportFailure("I-6 %s has another state at index %s", m.id, index)
			}
			digests[index] = digest
		}
	}
	if len(digests) == 0 || want == nil {
		b.w.events.reportFailure("I-6 nobody in %s tells a digest", r.code)
	}
}

// readDigests reads a node's digests of its state, by index.
func (b *bookChecker) readDigests(m *machine) map[string]string {
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
	defer cancel()
	status, text, err := m.callNode(ctx, true, http.MethodGet, "/admin/v1/digest", "")
	var got struct {
		Digests map[string]string `json:"digests"`
	}
	if err != nil || status != http.StatusOK || json.Unmarshal([]byte(text), &got) != nil {
		b.w.events.reportFailure("I-6 %s tells no digest: %d %v", m.id, status, err)
	}
	return got.Digests
}
