package service

// This file finds the platform that made a payment or grant, since others may not change it.

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// PaymentMaker names the platform that asked for a payment. That never changes, so the state of this node is enough if
// it has the payment; if not, the node may be behind, and the leader's state is read.
func (s *Service) PaymentMaker(ctx context.Context, id string) (string, error) {
	p, err := leader.FindInOwnState(s.Log, s.Ledger, ledger.View.Payment, id)
	if err != nil || p == nil {
		if p, err = s.findPayment(ctx, id); err != nil {
			return "", err
		}
	}
	return p.Request.Platform, nil
}

// plainIDLetters is how many letters the random part of an id has that Vault.ID makes.
const plainIDLetters = 20

// markLetters is how many letters at the end of a grant's id are a hash of the platform that made it. The record of a
// grant has only the id of the request, and requests are deleted after ledger.RequestDays.
const markLetters = 8

// newGrantID makes the id of a new grant, with the mark of the platform at its end.
func (s *Service) newGrantID(key ledger.Request, platform string) string {
	id := s.Ledger.TagGrantID(s.Vault.ID("g-"+string(s.Self)), key)
	return id + s.platformMark(id, platform)
}

func (s *Service) platformMark(id, platform string) string {
	sum := s.Exchange.Sealer.Hash([]byte(id + "\x00" + platform))
	return hex.EncodeToString(sum[:markLetters/2])
}

// IsGrantMaker tells whether one of these platforms has made a grant that this region keeps.
func (s *Service) IsGrantMaker(ctx context.Context, id string, platforms []string) (bool, error) {
	if err := s.checkGrantHome(id); err != nil {
		return false, err
	}
	made := false
	err := s.readState(ctx, func(v ledger.View) error {
		g, err := orNotFound(v.Grant(id))
		if err != nil {
			return err
		}
		if made = g.Origin != nil && g.Platform == ""; made { // it was imported for all platforms
			return nil
		}
		if cut := len(id) - markLetters; cut-strings.LastIndex(id, "-") > plainIDLetters {
			made = slices.ContainsFunc(platforms, func(p string) bool { return id[cut:] == s.platformMark(id[:cut], p) })
			return nil
		}
		made, err = s.isMakerByRequest(v, g, platforms, s.Now())
		return err
	})
	return made, err
}

// isMakerByRequest is IsGrantMaker for a grant of an older version, whose id has no mark. The maker's request has the
// time of the grant itself; another platform may have used the same request id on the grant, but at another time. If
// nobody can name the maker any more, the grant is open to every platform, as it was in that version: its payer must be
// able to revoke it.
func (s *Service) isMakerByRequest(
	v ledger.View, g *ledger.GrantRecord, platforms []string, now time.Time,
) (bool, error) {
	for _, p := range platforms {
		rec, err := v.Request(p, g.Request)
		if err != nil || rec != nil && rec.ID == g.ID && rec.At.Equal(g.CreatedAt) {
			return err == nil, err
		}
	}
	if now.Sub(g.CreatedAt) < ledger.RequestDays*24*time.Hour {
		return false, nil
	}
	source, err := s.Exchange.OpenEvidence(v, g.ID)
	if err != nil {
		return false, err
	}
	maker, err := makerByEvidence(source, g.ID, g.CreatedAt)
	if err = errors.Join(err, source.Close()); err != nil {
		return false, err
	}
	if maker == "" && len(source.MissingArchives()) > 0 {
		return false, s.newExplainedRefusal(code.Timeout,
			"The archive that records which platform created the grant is not on this node's disk. Retry "+
				"later.",
			"记载该授权由谁提交的存档不在本节点磁盘上，请稍后重试。")
	}
	return maker == "" || slices.Contains(platforms, maker), nil
}

// makerByEvidence is the platform whose signed request changed a grant at a given time, by the evidence that was kept;
// empty if there is none.
func makerByEvidence(source evidence.Source, id string, at time.Time) (string, error) {
	asked, err := source.SignedRequests(id)
	for _, a := range asked {
		if a.At.Equal(at) {
			return a.Platform, err
		}
	}
	return "", err
}
