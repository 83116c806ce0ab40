//go:build integration

package runner

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"testing"
)

// The relay replaces the broker's address even if the response arrives byte by byte, and leaves other addresses alone.
func TestRelayReplacesTheAdvertisedAddress(t *testing.T) {
	t.Parallel()
	response := func(port uint32) []byte {
		body := binary.BigEndian.AppendUint32([]byte("127.0.0.1"), port)
		body = binary.BigEndian.AppendUint32(append(body, "localhost"...), port)
		body = binary.BigEndian.AppendUint32(append(body, "127.0.0.1"...), 9093)
		return bytes.Repeat(append([]byte{0, 0, 0, byte(len(body))}, body...), 2)
	}
	near, far := net.Pipe()
	go func() {
		for _, b := range response(9092) {
			_, _ = far.Write([]byte{b}) // The read below fails if this does.
		}
		_ = far.Close()
	}()
	got, err := io.ReadAll(&brokerConn{Conn: near, broker: netip.MustParseAddrPort("127.0.0.1:9092"), relayPort: 4000})
	if err != nil || !bytes.Equal(got, response(4000)) {
		t.Errorf("%q: %v", got, err)
	}
}
