package adaptertest

// This file gives the simulated core the optional capabilities for recovery. Their calls draw no fault, so that a
// gateway's polling does not change which faults the payments of a seed meet.

import (
	"context"
	"slices"
	"strings"

	"gongji/adapters"
)

var (
	_ adapters.HoldLister = (*SimCore)(nil)
	_ adapters.NoteKeeper = (*SimCore)(nil)
	_ adapters.Fence      = (*SimCore)(nil)
)

// callOptional runs an optional call under the lock, unless the core is down or does not offer it.
func (s *SimCore) callOptional(ctx context.Context, do func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.noRecovery:
		return adapters.ErrUnsupported
	case s.faults.Down || s.closed || ctx.Err() != nil:
		return adapters.ErrUnavailable
	}
	return do()
}

// OpenHolds returns a page of the open holds. The cursor is the last reference of the page before.
func (s *SimCore) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	var open []adapters.OpenHold
	err := s.callOptional(ctx, func() error {
		s.ledger.applyExpiry(s.advance())
		for ref, h := range s.ledger.holds {
			if h.State == adapters.HoldOpen && ref > cursor {
				open = append(open, adapters.OpenHold{Ref: ref, Held: h.Held, At: h.placed})
			}
		}
		return nil
	})
	slices.SortFunc(open, func(a, b adapters.OpenHold) int { return strings.Compare(a.Ref, b.Ref) })
	if len(open) > s.page {
		return open[:s.page], open[s.page-1].Ref, nil
	}
	return open, "", err
}

// Generation returns the highest generation that was recorded.
func (s *SimCore) Generation(ctx context.Context) (adapters.Generation, error) {
	var g adapters.Generation
	err := s.callOptional(ctx, func() error {
		g = s.generation
		return nil
	})
	return g, err
}

// RaiseGeneration records a generation, unless a higher one or another history is recorded.
func (s *SimCore) RaiseGeneration(ctx context.Context, g adapters.Generation) error {
	return s.callOptional(ctx, func() error {
		switch {
		case !g.Valid():
			return newRefusal(adapters.ReasonInvalid)
		case s.generation.History != "" && s.generation.History != g.History:
			return newRefusal(adapters.ReasonConflict)
		}
		s.generation = adapters.Generation{History: g.History, Number: max(g.Number, s.generation.Number)}
		return nil
	})
}

func (s *SimCore) keepNote(ctx context.Context, kind adapters.Kind, ref string) {
	if n, ok := adapters.NoteOf(ctx); ok && s.keepsNotes {
		s.notes.LoadOrStore(simRef{string(kind), ref}, n)
	}
}

// Note implements adapters.NoteKeeper if SimOptions.Notes is set.
func (s *SimCore) Note(ctx context.Context, kind adapters.Kind, ref string) (adapters.Note, error) {
	if !s.keepsNotes {
		return adapters.Note{}, adapters.ErrUnsupported
	}
	var n adapters.Note
	err := s.callOptional(ctx, func() error {
		stored, _ := s.notes.Load(simRef{string(kind), ref})
		n, _ = stored.(adapters.Note)
		return nil
	})
	return n, err
}

// IsHoldOf implements adapters.NoteKeeper if SimOptions.Notes is set.
func (s *SimCore) IsHoldOf(ctx context.Context, hold string, p adapters.Person) (bool, error) {
	if !s.keepsNotes {
		return false, adapters.ErrUnsupported
	}
	same := false
	err := s.callOptional(ctx, func() error {
		h := s.ledger.holds[hold]
		if h == nil || h.number == "" {
			return newRefusal(adapters.ReasonNotHeld)
		}
		same = h.number == p.Number
		return nil
	})
	return same, err
}
