package check

// This file groups more records by key than fit into memory.

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"strconv"
)

// Sizes of a spool.
const (
	spoolParts  = 64
	spoolMemory = 100_000 // items that one spool keeps in memory before it writes them to its files
)

// spool groups items by key: they are put in any order, and then visited key by key. It keeps up to spoolMemory items
// in memory, and the others in spoolParts files by the hash of their keys; one file is read at a time.
type spool[T any] struct {
	prefix  string // of its files' paths
	parts   [spoolParts][]itemWithKey[T]
	waiting int
	files   [spoolParts]bool // which files have items
}

// itemWithKey is an item with its key, as a file has it.
type itemWithKey[T any] struct {
	Key  string `json:"k"`
	Item T      `json:"i"`
}

// newSpool makes a spool whose files are in dir and begin with name. The caller removes them.
func newSpool[T any](dir, name string) *spool[T] {
	return &spool[T]{prefix: filepath.Join(dir, name+"-")}
}

func (s *spool[T]) addItem(key string, item T) error {
	h := fnv.New32a()
	if _, err := io.WriteString(h, key); err != nil {
		return fmt.Errorf("%w: %w", errBooks, err)
	}
	n := h.Sum32() % spoolParts
	s.parts[n] = append(s.parts[n], itemWithKey[T]{key, item})
	s.waiting++
	if s.waiting < spoolMemory {
		return nil
	}
	return s.writeParts()
}

// writeParts writes the items in memory to the files.
func (s *spool[T]) writeParts() error {
	for n, part := range s.parts {
		if len(part) == 0 {
			continue
		}
		if err := s.appendPart(n, part); err != nil {
			return fmt.Errorf("%w: %w", errBooks, err)
		}
		s.parts[n] = part[:0]
		clear(part)
		s.files[n] = true
	}
	s.waiting = 0
	return nil
}

func (s *spool[T]) partPath(n int) string { return s.prefix + strconv.Itoa(n) }

func (s *spool[T]) appendPart(n int, part []itemWithKey[T]) error {
	f, err := os.OpenFile(s.partPath(n), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	e := json.NewEncoder(w)
	for i := range part {
		if err = e.Encode(&part[i]); err != nil {
			break
		}
	}
	return errors.Join(err, w.Flush(), f.Close())
}

// visitGroups visits every key with its items, in the order in which they were put. It can be called once.
func (s *spool[T]) visitGroups(visit func(key string, items []T) error) error {
	for n := range s.parts {
		items, err := s.readPart(n)
		if err != nil {
			return fmt.Errorf("%w: %w", errBooks, err)
		}
		byKey := map[string][]T{}
		for _, k := range append(items, s.parts[n]...) {
			byKey[k.Key] = append(byKey[k.Key], k.Item)
		}
		s.parts[n] = nil
		for key, group := range byKey {
			if err := visit(key, group); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *spool[T]) readPart(n int) ([]itemWithKey[T], error) {
	if !s.files[n] {
		return nil, nil
	}
	f, err := os.Open(s.partPath(n))
	if err != nil {
		return nil, err
	}
	var out []itemWithKey[T]
	d := json.NewDecoder(bufio.NewReader(f))
	for {
		var k itemWithKey[T]
		err = d.Decode(&k)
		if err != nil {
			break
		}
		out = append(out, k)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return out, errors.Join(err, f.Close())
}
