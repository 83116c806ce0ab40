package kv

import (
	"bytes"
	"testing"
)

func FuzzMark(f *testing.F) {
	f.Add(make([]byte, 49))
	f.Add(append([]byte{1}, make([]byte, 48)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		if m, err := decodeMark(data); err == nil && !bytes.Equal(m.encode(), data) {
			t.Fatalf("%x is written again as %x", data, m.encode())
		}
	})
}
