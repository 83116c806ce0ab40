package leader_test

import (
	"context"
	"testing"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// roundCounter is a log that counts the reads which ask the other nodes.
type roundCounter struct {
	consensus.Log

	lead   consensus.Leadership
	err    error
	rounds int
}

func (l *roundCounter) Leadership() (consensus.Leadership, <-chan struct{}) { return l.lead, nil }
func (l *roundCounter) Propose(context.Context, []byte) ([]byte, error)     { return nil, l.err }
func (*roundCounter) ReadStale(func(consensus.Reader) error) error          { return nil }

func (l *roundCounter) Read(context.Context, func(consensus.Reader) error) error {
	l.rounds++
	return l.err
}

// TestReadsShareOneProof: a read goes without a round only after its own request has had one, as this term's leader.
func TestReadsShareOneProof(t *testing.T) {
	t.Parallel()
	leads, follows := consensus.Leadership{Term: 4, Leader: true}, consensus.Leadership{Term: 4}
	for name, c := range map[string]struct {
		before, after consensus.Leadership
		err           error
		unshared      bool
		rounds        int
	}{
		"proved":             {before: leads, after: leads},
		"not asked for":      {before: leads, after: leads, unshared: true, rounds: 1},
		"no majority":        {before: leads, after: leads, err: consensus.ErrUnknown, rounds: 1},
		"leads no more":      {before: leads, after: follows, rounds: 1},
		"leads again":        {before: leads, after: consensus.Leadership{Term: 6, Leader: true}, rounds: 1},
		"carried to another": {before: follows, after: leads, rounds: 1},
	} {
		for _, byCommand := range []bool{false, true} {
			ctx, log := leader.ShareReads(t.Context()), &roundCounter{lead: c.before, err: c.err}
			if c.unshared {
				ctx = t.Context()
			}
			if byCommand {
				_, _ = leader.Propose(ctx, log, &ledger.Tick{})
			} else if _ = leader.Read(ctx, log, nil); log.rounds != 1 {
				t.Errorf("%s: the first read has no proof", name)
			}
			log.lead, log.rounds = c.after, 0
			if _ = leader.Read(ctx, log, nil); log.rounds != c.rounds {
				t.Errorf("%s, by a command %v: %d rounds", name, byCommand, log.rounds)
			}
		}
	}
}
