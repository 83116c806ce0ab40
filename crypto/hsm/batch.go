package hsm

// This file computes many MACs with one request, because a round trip costs much more than a MAC.

import (
	"slices"

	"gongji/crypto"
)

// featureMACs is a bit in the first byte of the response to a ping.
const featureMACs = 2

func (s *Server) computeMACs(id string, messages [][]byte) ([]byte, error) {
	sums := make([]byte, 0, len(messages)*crypto.HashSize)
	for _, m := range messages {
		sum, err := s.m.Keys.MAC(id, m)
		if err != nil {
			return nil, err
		}
		sums = append(sums, sum[:]...)
	}
	return sums, nil
}

// MACs returns the MAC of each short message. It sends up to 64 in one request, or one to a module of an earlier
// release.
func (c *Client) MACs(id string, messages [][]byte) ([][crypto.HashSize]byte, error) {
	op, size := opMAC, 1
	if c.hasMACs.Load() {
		op, size = opMACs, partsMax
	}
	sums := make([][crypto.HashSize]byte, 0, len(messages))
	for batch := range slices.Chunk(messages, size) {
		var e encoder
		e.appendText(id)
		e.b = append(e.b, byte(len(batch)))
		for _, m := range batch {
			e.appendBytes(m)
		}
		response, err := c.users.sendRequest(op, &e)
		if err != nil {
			return nil, err
		}
		if len(response) != len(batch)*crypto.HashSize {
			return nil, ErrRequest
		}
		for sum := range slices.Chunk(response, crypto.HashSize) {
			sums = append(sums, [crypto.HashSize]byte(sum))
		}
	}
	return sums, nil
}
