package ledger

// This file finds the days that still need a signature, without reading anything about idle peers.

import (
	"errors"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/state"
)

// IsDone reports whether a day is closed. A core system, whose peer code is self, signs nothing. Its day is done when
// a comparison after the end of the day has found no difference.
func (d *PairDay) IsDone(self federation.Region) bool {
	return d.Closed != nil || d.Peer == self && d.Differences == 0 && date.Of(d.Compared) > d.Day
}

// IsOpen reports whether the day has movements or differences and is not done.
func (d *PairDay) IsOpen(self federation.Region) bool {
	return !d.IsDone(self) && (d.Moved || d.Differences > 0)
}

// ListOpenDays lists the days up to last that have movements or differences and are not done, ordered by peer and day.
// The peer self stands for the core system. From FormatInbox on, it reads no other days.
func (v View) ListOpenDays(self federation.Region, last date.Date) ([]PairDay, error) {
	format, err := v.Format()
	part := PartDay
	if !replaysBefore(format, FormatInbox) {
		part = PartOpen
	}
	var days []PairDay
	unread := state.Each(v.State, state.Key(state.KeyPairDay, part), func(d *PairDay) bool {
		if d.Day <= last && d.IsOpen(self) {
			days = append(days, *d)
		}
		return true
	})
	return days, errors.Join(err, unread)
}

// ReadLinks reads the links that have a record, by the code of the peer. A peer without any messages has no record.
func (v View) ReadLinks() (map[string]*LinkRecord, error) {
	return state.ReadAll[LinkRecord](v.State, state.KeyLink)
}
