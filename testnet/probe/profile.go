package probe

// This file reads CPU profiles and sorts their samples into stages.

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"gongji/testnet/load"
)

// unpackedMax bounds the size of a decompressed profile.
const unpackedMax = 256 << 20

// errProfile: the bytes are no profile of a Go program.
var errProfile = errors.New("probe: not a profile")

// stage gives functions to a stage by the beginning of their names. A sample counts for the innermost function that
// has one: the book's work for a log entry counts as the book's, not the log's.
type stage struct{ prefix, name string }

var stages = []stage{
	{"gongji/crypto", "crypto"},
	{"gongji/gateway/internal/fsm/vault", "crypto"},
	{"github.com/emmansun/gmsm", "crypto"},
	{"github.com/tjfoc/gmsm", "crypto"},
	{"gongji/adapters", "book"},
	{"gongji/gateway/internal/fsm/ledger", "book"},
	{"gongji/gateway/internal/domain/hold", "book"},
	{"gongji/gateway/internal/domain/payment", "book"},
	{"gongji/gateway/internal/support/record", "book"},
	{"gongji/consensus", "log"},
	{"github.com/hashicorp/raft", "log"},
	{"github.com/cockroachdb/pebble", "log"},
	{"gongji/federation", "bus"},
	{"gongji/gateway/internal/formats/wire", "bus"},
	{"gongji/gateway/internal/serving/exchange", "bus"},
	{"github.com/segmentio/kafka-go", "bus"},
	{"github.com/twmb/franz-go", "bus"},
	{"gongji/gateway/internal/serving/api", "api"},
	{"gongji/gateway/internal/serving/service", "api"},
	{"net/http", "api"},
	{"gongji/gateway", "api"},
}

// Stages of samples without such a function: garbage collection, and the rest.
const (
	stageGC    = "gc"
	stageOther = "other"
)

// addSamples reads a gzipped pprof profile, and adds each of its samples to one stage and to one cause.
func addSamples(to load.Profile, raw []byte) error {
	z, err := gzip.NewReader(bytes.NewReader(raw))
	if err != nil {
		return fmt.Errorf("%w: %w", errProfile, err)
	}
	plain, err := io.ReadAll(io.LimitReader(z, unpackedMax))
	if err != nil {
		return fmt.Errorf("%w: %w", errProfile, err)
	}
	p := profile{locations: map[uint64][]uint64{}, functions: map[uint64]uint64{}}
	if err := visitFields(plain, p.addField); err != nil {
		return err
	}
	const nanoseconds = 1e9
	for _, s := range p.samples {
		stack := p.listFunctions(s)
		to.Stages[findStage(stack)] += float64(s.value) / nanoseconds
		to.Causes[findCause(stack)] += float64(s.value) / nanoseconds
	}
	return nil
}

// profile has the parts of a pprof profile (profile.proto) from which stages are computed.
type profile struct {
	samples   []sample
	locations map[uint64][]uint64 // functions of a location, innermost first
	functions map[uint64]uint64   // index of a function's name
	names     []string
}

type sample struct {
	locations []uint64 // leaf first
	value     int64    // the last one: nanoseconds of CPU
}

// listFunctions returns the stack of a sample, the innermost function first.
func (p *profile) listFunctions(s sample) []string {
	var stack []string
	for _, l := range s.locations {
		for _, f := range p.locations[l] {
			if index := p.functions[f]; index < uint64(len(p.names)) {
				stack = append(stack, p.names[index])
			}
		}
	}
	return stack
}

func findStage(stack []string) string {
	collecting := false
	for _, name := range stack {
		for _, s := range stages {
			if strings.HasPrefix(name, s.prefix) {
				return s.name
			}
		}
		collecting = collecting || name == "runtime.gcBgMarkWorker" || name == "runtime.bgsweep" ||
			name == "runtime.bgscavenge"
	}
	if collecting {
		return stageGC
	}
	return stageOther
}

// addField reads one field of the profile message.
func (p *profile) addField(number int, _ uint64, content []byte) error {
	switch number {
	case 2:
		var s sample
		err := visitFields(content, s.addField)
		p.samples = append(p.samples, s)
		return err
	case 4:
		return p.addLocation(content)
	case 5:
		var id, name uint64
		err := visitFields(content, func(n int, v uint64, _ []byte) error {
			switch n {
			case 1:
				id = v
			case 2:
				name = v
			}
			return nil
		})
		p.functions[id] = name
		return err
	case 6:
		p.names = append(p.names, string(content))
	}
	return nil
}

func (p *profile) addLocation(content []byte) error {
	var id uint64
	var functions []uint64
	err := visitFields(content, func(n int, v uint64, line []byte) error {
		switch n {
		case 1:
			id = v
		case 4:
			return visitFields(line, func(n int, v uint64, _ []byte) error {
				if n == 1 {
					functions = append(functions, v)
				}
				return nil
			})
		}
		return nil
	})
	p.locations[id] = functions
	return err
}

// addField reads one field of a sample. Both lists may be packed.
func (s *sample) addField(number int, varint uint64, content []byte) error {
	values := []uint64{varint}
	if content != nil {
		values = values[:0]
		for len(content) > 0 {
			v, n := protowire.ConsumeVarint(content)
			if n < 0 {
				return errProfile
			}
			values, content = append(values, v), content[n:]
		}
	}
	switch number {
	case 1:
		s.locations = append(s.locations, values...)
	case 2:
		for _, v := range values {
			s.value = int64(v) //nolint:gosec // as protobuf writes int64
		}
	}
	return nil
}

// visitFields visits the fields of a protobuf message: whole numbers with their value, everything else with its bytes
// (not nil).
func visitFields(b []byte, visit func(number int, varint uint64, content []byte) error) error {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return errProfile
		}
		b = b[n:]
		var varint uint64
		var content []byte
		switch kind {
		case protowire.VarintType:
			varint, n = protowire.ConsumeVarint(b)
		case protowire.BytesType:
			content, n = protowire.ConsumeBytes(b)
			content = append([]byte{}, content...)
		case protowire.Fixed32Type, protowire.Fixed64Type, protowire.StartGroupType, protowire.EndGroupType:
			n = protowire.ConsumeFieldValue(number, kind, b)
		}
		if n < 0 {
			return errProfile
		}
		b = b[n:]
		if err := visit(int(number), varint, content); err != nil {
			return err
		}
	}
	return nil
}
