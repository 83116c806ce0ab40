package nodecmd

// This file keeps gateway status on one screen when a region has many peers.

import (
	"fmt"
	"slices"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/support/finding"
)

// sameFindingsMax is how many peers with the same finding get a line each in a region with many peers.
const sameFindingsMax = 3

func (s *statusPrinter) hasManyPeers() bool { return len(s.best.Peers) > admin.FewPeersMax }

// reportLinks reports each link, or with many peers each kind of finding once.
func (s *statusPrinter) reportLinks() {
	if r := s.best.Recovery; r != nil && r.Stage != admin.RecoveryFinished { // a recovery stops all links
		return
	}
	findings, regions := make([]finding.Finding, len(s.best.Peers)), map[string][]string{}
	for i, l := range s.best.Peers {
		findings[i] = s.judgeLink(l)
		regions[findings[i].EN] = append(regions[findings[i].EN], l.Region)
	}
	for i, f := range findings {
		if same := regions[f.EN]; !s.hasManyPeers() || len(same) <= sameFindingsMax {
			s.Report("link", f)
		} else if same[0] == s.best.Peers[i].Region {
			s.Report("link", f.Show(overview.NameSome(same)))
		}
	}
}

// reportExpiries reports the first expiry and all that are due. With many peers, it counts most of the peers' keys.
func (s *statusPrinter) reportExpiries(ends []admin.Expiry, judge func(admin.Expiry) finding.Finding) {
	ofPeers := 0
	for i, e := range ends {
		f := judge(e)
		if i > 0 && f.Verdict == finding.Good {
			continue
		}
		if s.hasManyPeers() && slices.ContainsFunc(s.best.Peers, func(l admin.Link) bool { return l.Region == e.Member }) {
			if ofPeers++; ofPeers > sameFindingsMax {
				continue
			}
		}
		s.Report("expiry", f)
	}
	if more := ofPeers - sameFindingsMax; more > 0 {
		s.Report("expiry", finding.Warn("more keys of peers expire soon or have expired", "另有对端密钥即将到期或已到期").
			Show(fmt.Sprint(more, ", gateway status --output json")))
	}
}
