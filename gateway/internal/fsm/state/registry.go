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

// Kinds is every kind of command that a log can contain.
type Kinds []Kind

// Kind is one kind of command: its number in the log, and how to make an empty one.
type Kind struct {
	Number byte
	Format int // the state must have it before the command may be proposed; 0: any
	Empty  func() Command
	has    func(c Command) bool
}

// Number gives a type of command its number in the log.
func Number[C any, P Pointer[C]](number byte) Kind {
	return Kind{
		Number: number,
		Empty:  func() Command { return P(new(C)) },
		has:    is[P],
	}
}

func is[P Command](c Command) bool {
	_, ok := c.(P)
	return ok
}

// Since says that programs before a data format do not know the kind.
func (k Kind) Since(format int) Kind {
	k.Format = format
	return k
}

// Find returns the kind of a command.
func (r Kinds) Find(c Command) *Kind {
	for i := range r {
		if r[i].has(c) {
			return &r[i]
		}
	}
	panic(fmt.Sprintf("state: internal error: %T is not a registered command", c))
}

// Encode writes a command as it stands in the log: a version, the number of its kind, and its fields.
func (r Kinds) Encode(c Command) []byte {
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
func (r Kinds) Decode(data []byte) (Command, error) {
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
func (r Kinds) ReadKind(data []byte) (*Kind, error) {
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

// Handlers says how a machine applies each type of command.
type Handlers[M any] []Handler[M]

// Handler applies one type of command.
type Handler[M any] struct {
	Handles func(c Command) bool
	apply   func(m M, now time.Time, c Command) Outcome
}

// On makes a function the handler of the command that it takes.
func On[M any, P Command](apply func(m M, now time.Time, c P) Outcome) Handler[M] {
	return Handler[M]{
		Handles: is[P],
		apply: func(m M, now time.Time, c Command) Outcome {
			own, _ := c.(P)
			return apply(m, now, own)
		},
	}
}

// Apply carries out a command.
func (h Handlers[M]) Apply(m M, now time.Time, c Command) Outcome {
	for i := range h {
		if h[i].Handles(c) {
			return h[i].apply(m, now, c)
		}
	}
	panic(fmt.Sprintf("state: internal error: %T has no handler", c))
}
