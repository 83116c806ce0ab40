package hsm_test

import (
	"errors"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

// TestMACs: a batch has the same results as single calls, also if the module has no batches.
func TestMACs(t *testing.T) {
	t.Parallel()
	ring := keyfile.NewMemory(emm.New())
	c := openClient(t, clientOptions(startModule(t, shortDir(t), ring, time.Now).socket))
	id, err := ring.Generate(crypto.UseToken)
	if err != nil {
		t.Fatal(err)
	}
	messages := make([][]byte, 130)
	for i := range messages {
		messages[i] = make([]byte, i)
	}
	for range 2 {
		sums, failed := c.MACs(id, messages)
		if failed != nil || len(sums) != len(messages) {
			t.Fatalf("%d results: %v", len(sums), failed)
		}
		for i, m := range messages {
			if want, _ := ring.MAC(id, m); sums[i] != want {
				t.Errorf("result %d differs", i)
			}
		}
		if _, err = c.MACs("unknown", messages); !errors.Is(err, crypto.ErrNoKey) {
			t.Errorf("an unknown key: %v", err)
		}
		c.ForgetMACs()
	}
}
