//go:build !race

package sm_test

// This file counts allocations. The race detector would add its own.

import (
	"bytes"
	"crypto/hmac"
	"testing"

	"gongji/crypto/sm/emm"
)

// TestDigestsAllocate: digests and MACs are on the path of each message.
func TestDigestsAllocate(t *testing.T) {
	suite := emm.New()
	key, message := make([]byte, 32), make([]byte, 200)
	parts := [][]byte{message, key}
	allocations := testing.AllocsPerRun(200, func() {
		suite.Sum(parts...)
		suite.MAC(key, parts...)
	})
	if allocations >= 1 { // the pool may lose a state to the collector once in a while
		t.Errorf("%.1f allocations", allocations)
	}
	h := hmac.New(suite.Hash, key)
	_, _ = h.Write(message)
	if sum := suite.MAC(key, message); !bytes.Equal(h.Sum(nil), sum[:]) {
		t.Error("MAC is wrong after use")
	}
}
