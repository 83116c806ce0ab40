package state

// This file lists the commands of a state machine: for each its number in the log and how it is applied.

import (
	"errors"
	"fmt"
	"time"

	"gongji/gateway/internal/support/record"
)

// ErrCommand: the bytes are no command of a kind and version that this program knows.
var ErrCommand = errors.New("state: not a command")

// Command is what a leader proposes. The leader has made everything that is random or secret, such as ids, salts and
// tokens, so that all nodes apply it alike.
type Command = record.Record

// Registry is every kind of command that a machine applies.
type Registry[M any] []Kind[M]

// Kind is one kind of command: its number in the log, how to make an empty one, and how a machine applies it.
type Kind[M any] struct {
	Number byte
	Format int // the state must have it before the command may be proposed; 0: any
	Empty  func() Command
	has    func(c Command) bool
	apply  func(m M, now time.Time, c Command) Outcome
}

// On says which command has a number, and how it is applied.
func On[M any, P Pointer[C], C any](number byte, apply func(m M, now time.Time, c P) Outcome) Kind[M] {
	return Kind[M]{
		Number: number,
		Empty:  func() Command { return P(new(C)) },
		has: func(c Command) bool {
			_, is := c.(P)
			return is
		},
		apply: func(m M, now time.Time, c Command) Outcome {
			own, _ := c.(P)
			return apply(m, now, own)
		},
	}
}

// Since says that programs before a data format do not know the kind.
func (k Kind[M]) Since(format int) Kind[M] {
	k.Format = format
	return k
}

// Find returns the kind of a command.
func (r Registry[M]) Find(c Command) *Kind[M] {
	for i := range r {
		if r[i].has(c) {
			return &r[i]
		}
	}
	panic(fmt.Sprintf("state: internal error: %T is not a registered command", c))
}

// Apply carries out a command.
func (r Registry[M]) Apply(m M, now time.Time, c Command) Outcome { return r.Find(c).apply(m, now, c) }

// Encode writes a command as it stands in the log: a version, the number of its kind, and its fields.
func (r Registry[M]) Encode(c Command) []byte {
	size := commandSize
	if large, ok := c.(interface{ EstimateSize() int }); ok {
		size += large.EstimateSize()
	}
	return record.Append(append(make([]byte, 0, size), 1, r.Find(c).Number), c)
}

// commandSize is the room that an encoding starts with. A command that can be much larger says so with EstimateSize:
// growing step by step, it would be copied five times over.
const commandSize = 1536

// Decode reads a command, or returns ErrCommand or record.ErrDamaged.
func (r Registry[M]) Decode(data []byte) (Command, error) {
	kind, err := r.ReadKind(data)
	if err != nil {
		return nil, err
	}
	c := kind.Empty()
	if err := record.Decode(data[2:], c); err != nil {
		return nil, fmt.Errorf("state: command of kind %d: %w", data[1], err)
	}
	return c, nil
}

// ReadKind returns the kind of an encoded command, or ErrCommand.
func (r Registry[M]) ReadKind(data []byte) (*Kind[M], error) {
	if len(data) < 2 || data[0] != 1 {
		return nil, fmt.Errorf("%w: version", ErrCommand)
	}
	for i := range r {
		if r[i].Number == data[1] {
			return &r[i], nil
		}
	}
	return nil, fmt.Errorf("%w: kind %d", ErrCommand, data[1])
}
