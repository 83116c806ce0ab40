package service

import (
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
)

// UnmarkedGrantMaker is IsGrantMaker at a given time for a grant whose id has no mark, and what its evidence says.
func (s *Service) UnmarkedGrantMaker(
	v ledger.View, id string, now time.Time, platforms ...string,
) (bool, string, error) {
	g, err := v.Grant(id)
	if err != nil {
		return false, "", err
	}
	made, err := s.isMakerByRequest(v, g, platforms, now)
	if err != nil {
		return false, "", err
	}
	asker, err := makerByEvidence(v, id, g.CreatedAt)
	return made, asker, err
}

// SearchPage is a page of a search that looks at two payments at once, and at four in all.
func SearchPage(v ledger.View, who api.Searcher, f client.PaymentSearch) ([]string, string, error) {
	found, next, err := searchPage(v, who, f, searchLimits{atOnce: 2, all: 4})
	ids := make([]string, 0, len(found))
	for _, p := range found {
		ids = append(ids, p.ID)
	}
	return ids, next, err
}
