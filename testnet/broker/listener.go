package broker

// This file turns away clients that do not speak Kafka. The embedded broker takes the first four bytes for a length and
// allocates it: 1.2 GB for the "GET " of somebody who has mistaken its port for the API's, which stalls all nodes.

import (
	"errors"
	"net"
)

var errNotKafka = errors.New("broker: not a Kafka request")

type kafkaListener struct{ net.Listener }

// Accept returns a connection whose first byte is checked.
func (l kafkaListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &kafkaConn{Conn: conn}, nil
}

type kafkaConn struct {
	net.Conn

	begun bool
}

// Read fails if the first request claims 16 MiB or more, as HTTP and TLS do.
func (c *kafkaConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.begun {
		if c.begun = true; p[0] != 0 {
			return 0, errors.Join(errNotKafka, c.Close())
		}
	}
	return n, err
}
