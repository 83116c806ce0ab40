package hsm

import (
	"errors"
	"testing"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

// The client does not send this request, so the test plays one that does.
func TestNoCopyWithoutDevice(t *testing.T) {
	s := &Server{m: Module{Keys: keyfile.NewMemory(emm.New())}}
	e := encoder{b: []byte{byte(opCopyOut)}}
	e.appendBytes(make([]byte, keyfile.KEKSize))
	if copied, err := s.doRequest(t.Context(), RoleUser, e.b); !errors.Is(err, crypto.ErrAccess) || copied != nil {
		t.Errorf("%x, %v", copied, err)
	}
}
