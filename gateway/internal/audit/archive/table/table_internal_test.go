package table

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

// makeTable writes a table with the even numbers below twice count as keys. Long keys make it deep.
func makeTable(t *testing.T, count, keySize int) []byte {
	t.Helper()
	var out bytes.Buffer
	w := NewWriter(&out)
	for i := range count {
		w.AddRow(numberKey(2*i, keySize), fmt.Append(nil, 2*i))
	}
	if err := w.Finish([]byte("header")); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func numberKey(n, size int) []byte { return fmt.Appendf(nil, "%06d%*s", n, size, "") }

func readRange(data, lo, hi []byte) (string, error) {
	decoder, err := NewDecoder()
	if err != nil {
		return "", err
	}
	table, err := Open(bytes.NewReader(data), int64(len(data)), decoder)
	if err != nil {
		return "", err
	}
	text := bytes.Clone(table.Header())
	for r, err := range table.Scan(lo, hi) {
		if err != nil {
			return "", err
		}
		text = fmt.Appendf(text, " %s", r.Value)
	}
	return string(text), nil
}

// TestTableRanges reads ranges across the blocks of tables with up to four levels.
func TestTableRanges(t *testing.T) {
	t.Parallel()
	const keySize = blockTarget / 4
	for _, count := range []int{0, 1, 4, 5, 16, 17, 64, 90} {
		data := makeTable(t, count, keySize)
		for lo := 0; lo <= 2*count+1; lo += 3 {
			want := "header"
			for n := lo + lo%2; n < min(lo+11, 2*count); n += 2 {
				want += fmt.Sprint(" ", n)
			}
			if got, err := readRange(data, numberKey(lo, keySize), numberKey(lo+11, keySize)); got != want || err != nil {
				t.Fatalf("%d rows, from %d: got %q, want %q: %v", count, lo, got, want, err)
			}
		}
	}
}

// TestTableCorruption: a changed or truncated file never returns other rows.
func TestTableCorruption(t *testing.T) {
	t.Parallel()
	data := makeTable(t, 9, blockTarget/4)
	want, _ := readRange(data, nil, nil)
	for i := range data {
		changed := bytes.Clone(data)
		changed[i] ^= 1 << (i % 8)
		for _, bad := range [][]byte{changed, data[:i]} {
			if got, err := readRange(bad, nil, nil); got != want && !errors.Is(err, ErrCorrupted) {
				t.Fatalf("at byte %d: %q, %v", i, got, err)
			}
		}
	}
}
