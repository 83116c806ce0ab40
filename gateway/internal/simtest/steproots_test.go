package simtest_test

// This file replaces the federation's root key.

import (
	"encoding/base64"
	"errors"
	"fmt"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
)

func (w *world) addRootSigner(id string, sign func([]byte) ([]byte, error)) {
	w.rootSigners.Store(id, federation.SignFunc(func(message []byte) (string, []byte, error) {
		signature, err := sign(message)
		return id, signature, err
	}))
}

// findRoots returns the set that signs a version. Each set has one key.
func (w *world) findRoots(data *federation.DirectoryData) federation.Roots {
	if chain, _ := data.RootChain(); len(chain) > 0 {
		return chain[len(chain)-1].Roots
	}
	public, _ := base64.StdEncoding.DecodeString(w.root.Public)
	return federation.Roots{Keys: []federation.RootKey{{ID: w.root.ID, Public: public}}, Threshold: 1}
}

func (w *world) signAsRoot(roots federation.Roots) federation.SignFunc {
	stored, _ := w.rootSigners.Load(roots.Keys[0].ID)
	sign, _ := stored.(federation.SignFunc)
	return sign
}

// replaceRootKey retires the root key. The nodes keep the first one in their configuration, so they must follow the
// chain after every restart and restore.
func (s *swarm) replaceRootKey() error {
	key, err := emm.New().Generate()
	if err != nil {
		return err
	}
	s.issueDirectory(s.newDice(), "replaces the root key", func(data *federation.DirectoryData) error {
		old, id := s.findRoots(data), fmt.Sprint("root-", data.Version)
		next := federation.Roots{Keys: []federation.RootKey{{ID: id, Public: key.Public()}}, Threshold: 1}
		s.addRootSigner(id, key.Sign)
		chain, failed := data.RootChain()
		return errors.Join(failed, root.ChangeRoots(data, chain, old, next),
			root.SignSuccession(data, s.signAsRoot(old)), root.SignSuccession(data, s.signAsRoot(next)))
	})
	return nil
}
