//go:build integration && !race

package hsm_test

// This file searches a module's responses and its client's memory for keys. It is too slow for the race detector.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/sm/emm"
)

// containsSecret reports whether data has the secret in it, or its hexadecimal form, without making either.
func containsSecret(data, mirror []byte) bool {
	half := len(mirror) / 2 // half a secret is bad enough
	for rest := data; ; {
		i := bytes.IndexByte(rest, ^mirror[0])
		if i < 0 || i+half > len(rest) {
			break
		}
		n := 1
		for n < half && rest[i+n] == ^mirror[n] {
			n++
		}
		if n == half {
			return true
		}
		rest = rest[i+1:]
	}
	const digits = "0123456789abcdef"
	for rest := data; ; {
		i := bytes.IndexByte(rest, digits[^mirror[0]>>4])
		if i < 0 || i+2*half > len(rest) {
			return false
		}
		n := 0
		for n < half && rest[i+2*n] == digits[^mirror[n]>>4] && rest[i+2*n+1] == digits[^mirror[n]&15] {
			n++
		}
		if n == half {
			return true
		}
		rest = rest[i+1:]
	}
}

// scanMemory calls look with every part of this process's memory that it can write.
func scanMemory(t *testing.T, look func([]byte)) {
	t.Helper()
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		t.Fatal(err)
	}
	mem, err := os.Open("/proc/self/mem")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = mem.Close() }()
	for line := range strings.SplitSeq(string(maps), "\n") {
		var from, to int64
		var rights string
		if _, err := fmt.Sscanf(line, "%x-%x %s", &from, &to, &rights); err != nil || !strings.HasPrefix(rights, "rw") {
			continue
		}
		const step = 4 << 20
		for at := from; at < to; at += step {
			buffer := make([]byte, min(step+64, to-at))
			n, _ := mem.ReadAt(buffer, at) // a region may have gone
			look(buffer[:n])
		}
	}
}

// recordingConn is a connection whose traffic is kept.
type recordingConn struct {
	net.Conn

	heard *traffic
}

type traffic struct {
	mu sync.Mutex
	b  []byte
}

func (l recordingConn) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	l.heard.mu.Lock()
	defer l.heard.mu.Unlock()
	l.heard.b = append(l.heard.b, p[:n]...)
	return n, err
}

// TestKeysStayInTheModule: the module is a real process. Whatever is asked of it, well formed or not, by either
// role, no secret of its comes over the socket, and none is in the memory of the process that works with its keys.
func TestKeysStayInTheModule(t *testing.T) {
	m := startChild(t)
	heard := &traffic{}
	o := clientOptions(m.socket)
	o.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := (&net.Dialer{}).DialContext(ctx, network, addr)
		return recordingConn{c, heard}, err
	}
	c := openClient(t, o)
	for id := range m.secrets {
		useAll(t, c, id)
	}
	sendRandomRequests(t, o, m)
	if heard.mu.Lock(); len(heard.b) < 10_000 {
		t.Errorf("heard %d bytes only", len(heard.b))
	}
	for id, mirror := range m.secrets {
		if containsSecret(heard.b, mirror) {
			t.Errorf("%s came over the socket", id)
		}
	}
	heard.mu.Unlock()
	control := make([]byte, 32) // known to be in memory: shows that the search works
	for i := range control {
		control[i] = byte(rand.IntN(256))
	}
	there, regions := false, 0
	own := invertBits(control)
	scanMemory(t, func(data []byte) {
		regions++
		there = there || containsSecret(data, own)
		for id, mirror := range m.secrets {
			if containsSecret(data, mirror) {
				t.Errorf("%s is in the memory of the process that uses it", id)
			}
		}
	})
	if !there || regions == 0 {
		t.Errorf("the control %d was not found in %d parts of the memory", control[0], regions)
	}
	m.stop()
	for id, mirror := range m.secrets {
		if containsSecret(m.errs.Bytes(), mirror) {
			t.Errorf("%s stands in the module's log", id)
		}
	}
	if !strings.Contains(m.errs.String(), "hsm_request_malformed") {
		t.Errorf("no line of what was malformed: %s", m.errs)
	}
}

// useAll does everything that may be done with a key.
func useAll(t *testing.T, c *hsm.Client, id string) {
	t.Helper()
	suite := emm.New()
	done := 0
	if public, err := c.Public(id); err == nil {
		w, err := suite.Wrapper(public)
		if err != nil {
			t.Fatal(err)
		}
		wrapped, err := w.Wrap([]byte("content key"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Unwrap(id, wrapped); err == nil {
			done++
		}
	}
	for range 50 {
		if _, err := c.Sign(id, []byte("message")); err == nil {
			done++
		}
		if _, err := c.MAC(id, []byte("a"), []byte("b")); err == nil {
			done++
		}
		if sealed, err := c.Seal(id, []byte("person"), []byte("row")); err == nil {
			if _, err := c.Open(id, sealed, []byte("row")); err == nil {
				done++
			}
		}
	}
	if done == 0 {
		t.Errorf("%s: nothing could be done", id)
	}
}

// sendRandomRequests sends random requests, half of them with a real id in the right place, in sessions of both roles.
func sendRandomRequests(t *testing.T, o hsm.Options, m *child) {
	t.Helper()
	var ids []string
	for id := range m.secrets {
		ids = append(ids, id)
	}
	for round := range 120 {
		role, pin := hsm.RoleUser, userPIN
		if round%5 == 0 {
			role, pin = hsm.RoleOfficer, officerPIN
		}
		request := []byte{byte(rand.IntN(20))}
		if round%2 == 0 {
			id := ids[rand.IntN(len(ids))]
			request = append(request, 0, 0, 0, byte(len(id)))
			request = append(request, id...)
		}
		for range rand.IntN(60) {
			request = append(request, byte(rand.IntN(256)>>rand.IntN(8)))
		}
		if request[0] == 13 { // a destruction that is well formed would be done
			continue
		}
		if err := hsm.SendRaw(o, role, []byte(pin), request); err != nil && !errors.Is(err, crypto.ErrAway) {
			t.Fatal(err)
		}
	}
}
