package ledger

// This file finds the days that still need a signature, without reading anything about idle peers.

import (
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
)

// IsDone reports whether a day is closed. A core system, whose peer code is self, signs nothing. Its day is done when
// a comparison after the end of the day has found no difference.
func (d *PairDay) IsDone(self federation.Region) bool {
	return d.Closed != nil || d.Peer == self && d.Differences == 0 && date.Of(d.Compared) > d.Day
}

func (d *PairDay) isOpen(self federation.Region) bool {
	return !d.IsDone(self) && (d.Moved || d.Differences > 0)
}

// ListOpenDays lists the days up to last that have movements or differences and are not done, ordered by peer and day.
// The peer self stands for the core system. From FormatInbox on, it reads no other days.
func (v View) ListOpenDays(self federation.Region, last date.Date) ([]PairDay, error) {
	format, err := v.Format()
	part := partDay
	if format >= FormatInbox {
		part = partOpen
	}
	var days []PairDay
	unread := state.Each(v.State, state.Key(state.KeyPairDay, part), func(d *PairDay) bool {
		if d.Day <= last && d.isOpen(self) {
			days = append(days, *d)
		}
		return true
	})
	return days, errors.Join(err, unread)
}

// PairMonth is the status of a month with one peer.
type PairMonth struct {
	Peer federation.Region
	Open []date.Date // the days that have movements or differences and are not signed
}

// IsComplete reports whether every day with movements is signed.
func (m *PairMonth) IsComplete() bool { return len(m.Open) == 0 }

// ListMonthPeers lists the peers that have movements or differences in a month, ordered by code. That includes
// movements that only the peer has reported.
func (v View) ListMonthPeers(self federation.Region, month date.Date) ([]PairMonth, error) {
	var months []PairMonth
	for _, peer := range v.ListPastPeers(self) {
		days, err := v.PairDays(peer, month, FindMonthEnd(month))
		if err != nil {
			return nil, err
		}
		m := PairMonth{Peer: peer}
		for _, d := range days {
			if d.isOpen(self) {
				m.Open = append(m.Open, d.Day)
			}
		}
		if !m.IsComplete() || slices.ContainsFunc(days, func(d PairDay) bool {
			return d.Closed != nil && d.Closed.Sum.AToB.Count+d.Closed.Sum.BToA.Count > 0
		}) {
			months = append(months, m)
		}
	}
	return months, nil
}

// ReadLinks reads the links that have a record, by the code of the peer. A peer without any messages has no record.
func (v View) ReadLinks() (map[string]*LinkRecord, error) {
	return state.ReadAll[LinkRecord](v.State, state.KeyLink)
}
