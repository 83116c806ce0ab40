package kit

// This file locks a kit so that any two of its holders can open it. Each holder has a random share, encrypted to their
// recovery key. For each pair of holders, the kit's key is encrypted with the digest of their two shares.

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/fsm/access"
	"gongji/internal/bilingual"
)

// HoldersMax limits the recovery keys of a locked kit, which has an entry for each pair of them.
const HoldersMax = 16

const (
	shareSize  = 32
	kitPurpose = "gongji locked kit v1"
)

// Errors of a locked kit.
var (
	ErrHolders = bilingual.Errorf("the region needs 2 to %d different recovery keys",
		"统筹区需要 2 至 %d 把不同的恢复密钥", HoldersMax)

	ErrForged = bilingual.Errorf("no region has written this copy of the keys: find out who can write to the backup "+
		"target, and move its newest file out of the folder kits",
		"这份密钥副本不是统筹区写入的：请查明谁能写入备份位置，并移走 kits 目录中最新的文件")

	ErrLocked = bilingual.Errorf("these recovery keys do not open the keys in the backup",
		"这些恢复密钥无法打开备份中的密钥")
)

// Locked is the file of a locked kit. Only Sealed is authenticated.
type Locked struct {
	Region  string    `json:"region"`
	Made    time.Time `json:"made"`
	KeyIDs  []string  `json:"key_ids"` // of the region's keys inside
	Holders []Holder  `json:"holders"`
	Pairs   [][]byte  `json:"pairs"` // for holders 0 and 1, 0 and 2, 1 and 2, 0 and 3, and so on
	Sealed  []byte    `json:"sealed"`

	// Proof lets a later leader, which has the data key ProofKey, see that the file is intact and current.
	ProofKey string `json:"proof_key,omitempty"`
	Proof    []byte `json:"proof,omitempty"`
}

// Holder is one recovery key, and the share that it decrypts.
type Holder struct {
	Name    string `json:"name"` // empty for the offline key
	Public  []byte `json:"public"`
	Wrapped []byte `json:"wrapped"`
	Digest  []byte `json:"digest"` // of the share
}

func digestOf(d crypto.Digester, share []byte) []byte {
	sum := d.Sum([]byte("gongji share v1"), share)
	return sum[:]
}

// IsShare reports whether this is the holder's decrypted share.
func (h Holder) IsShare(d crypto.Digester, share []byte) bool {
	return bytes.Equal(h.Digest, digestOf(d, share))
}

func pairKey(d crypto.Digester, first, second []byte) []byte {
	sum := d.Sum([]byte(kitPurpose), first, second)
	return sum[:crypto.KeySize]
}

// Lock fills in Holders, Pairs and Sealed. It returns the shares by the index of their holder, with which the caller
// can verify the stored file.
func (l *Locked) Lock(suite crypto.Suite, k *Kit, keys []access.RecoveryKey) (map[int][]byte, error) {
	if len(keys) < 2 || len(keys) > HoldersMax {
		return nil, ErrHolders
	}
	key, shares := papers.NewSecret(crypto.KeySize), map[int][]byte{}
	defer clear(key)
	l.Holders, l.Pairs = nil, nil
	for i, holder := range keys {
		shares[i] = papers.NewSecret(shareSize)
		if err := l.addHolder(suite, holder, shares, key); err != nil {
			return nil, err
		}
	}
	text, err := json.Marshal(k)
	defer clear(text)
	if err == nil {
		l.Sealed, err = papers.SealOnce(suite, key, kitPurpose+l.Region, text)
	}
	return shares, err
}

func (l *Locked) addHolder(suite crypto.Suite, holder access.RecoveryKey, shares map[int][]byte, key []byte) error {
	w, err := suite.Wrapper(holder.Public)
	if err != nil || l.FindHolder(holder.Public) >= 0 {
		return ErrHolders
	}
	own := shares[len(l.Holders)]
	for i := range l.Holders {
		sealed, failed := papers.SealOnce(suite, pairKey(suite, shares[i], own), kitPurpose, key)
		if failed != nil {
			return failed
		}
		l.Pairs = append(l.Pairs, sealed)
	}
	wrapped, err := w.Wrap(own)
	l.Holders = append(l.Holders, Holder{
		Name: holder.Holder, Public: holder.Public, Wrapped: wrapped, Digest: digestOf(suite, own),
	})
	return err
}

// FindHolder returns the index of a recovery key, or -1.
func (l *Locked) FindHolder(public []byte) int {
	return slices.IndexFunc(l.Holders, func(h Holder) bool { return bytes.Equal(h.Public, public) })
}

// Unlock opens the kit with the decrypted shares of at least two holders, by their index. Error: ErrLocked.
func (l *Locked) Unlock(suite crypto.Suite, shares map[int][]byte) (*Kit, error) {
	pair := 0
	for j := range min(len(l.Holders), HoldersMax) {
		for i := 0; i < j && pair < len(l.Pairs); i, pair = i+1, pair+1 {
			key, err := papers.OpenOnce(suite, pairKey(suite, shares[i], shares[j]), kitPurpose, l.Pairs[pair])
			if err != nil || len(shares[i]) == 0 || len(shares[j]) == 0 { // anybody can encrypt for a missing share
				continue
			}
			var k Kit
			if text, failed := papers.OpenOnce(suite, key, kitPurpose+l.Region, l.Sealed); failed == nil {
				return &k, json.Unmarshal(text, &k)
			}
		}
	}
	return nil, ErrLocked
}
