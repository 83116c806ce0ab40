package admission_test

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"testing"

	"gongji/gateway/internal/serving/admission"
)

// TestPacedHandshakesAllGetTheirTurn: a burst of connections reaches the node's own configuration, each of them once.
func TestPacedHandshakesAllGetTheirTurn(t *testing.T) {
	t.Parallel()
	reached := errors.New("reached")
	config := new(admission.Gate).PaceHandshakes(&tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, reached },
	})
	var all sync.WaitGroup
	for range 20 {
		near, far := net.Pipe()
		all.Go(func() { _ = tls.Client(near, &tls.Config{ServerName: "gateway"}).HandshakeContext(t.Context()) })
		all.Go(func() {
			if err := tls.Server(far, config).HandshakeContext(t.Context()); !errors.Is(err, reached) {
				t.Errorf("the handshake ended with %v", err)
			}
		})
	}
	all.Wait()
}
