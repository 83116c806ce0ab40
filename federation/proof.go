package federation

// This file creates and verifies proofs that a region signed a message.

import (
	"container/list"
	"slices"
	"sync"
)

// Proof returns the proof of message i. If i is out of range, the proof is empty and proves nothing.
func (o *Opened) Proof(h Hash, i int) Proof { return o.Prover(h)(i) }

// Prover is like Proof, for several messages of one parcel. It hashes the tree only once, for the first proof.
func (o *Opened) Prover(h Hash) func(i int) Proof {
	levels := sync.OnceValue(func() tree { return hashTree(h, o.Leaves) })
	return func(i int) Proof {
		if i < 0 || i >= len(o.Messages) || len(o.Leaves) != len(o.Messages) {
			return Proof{}
		}
		m := &o.Messages[i]
		return Proof{
			Header: slices.Clone(o.Raw), Signature: slices.Clone(o.Signature),
			Index: uint32(i), Count: o.Header.Count, Path: levels().pathOf(i),
			Class: m.Class, Number: m.Number, Chain: m.Chain, ID: m.ID, Salt: m.Salt, Body: slices.Clone(m.Body),
			PersonsSalt: m.PersonsSalt, PersonsDigest: m.PersonsDigest,
		}
	}
}

// Blind returns the proof without the salt of the persons, so that it can be given to a third region. With the salt,
// someone could guess an identity number and compare it with the digest. The blinded proof is equally valid.
func (p Proof) Blind() Proof {
	p.PersonsSalt = [SaltSize]byte{}
	return p
}

// VerifyProof verifies that a region signed the message in p. It checks the format, the signature, and the path from
// the leaf. The sender's key must be in the directory, not revoked, and valid at the header's time. It returns the
// header, in which From is the signer and To is the recipient. Error: *RefusedError.
func VerifyProof(dir *Directory, s Sealer, p Proof) (Header, error) {
	return verifyProof(dir, s, nil, p)
}

func verifyProof(dir *Directory, s Sealer, cache *RootCache, p Proof) (Header, error) {
	if !validProof(&p) {
		return Header{}, refuse(RefusedMalformed, "proof")
	}
	h, key, err := headerWithKey(dir, p.Header)
	if err != nil {
		return Header{}, err
	}
	// Check the path first. It costs a few hashes, and the signature costs a hundred times more.
	m := p.message()
	if p.Count != h.Count || !VerifyPath(s.Hash, Leaf(s.Hash, &m), p.Index, p.Count, p.Path, h.Root) {
		return Header{}, refuse(RefusedProof, string(h.From))
	}
	if err := signatureRefusal(cache.checkSignature(s, key.Public, p.Header, p.Signature), &h); err != nil {
		return Header{}, err
	}
	return h, nil
}

// RootCache caches the headers whose signatures were verified, so that many proofs from one parcel need only one
// signature check. The cache key is the public key, the header and the signature. Only successful checks are cached,
// and the least recently used entry is evicted when the cache is full. The directory is consulted every time, so a key
// that is revoked later is rejected immediately. A RootCache is safe for concurrent use.
type RootCache struct {
	s     Sealer
	limit int

	mu   sync.Mutex
	seen map[signedHeader]*list.Element
	used *list.List // the most recently used entry is at the front
}

type signedHeader struct{ public, header, signature string }

// NewRootCache returns a cache for at most limit headers (at least 1). Each takes about 500 bytes.
func NewRootCache(s Sealer, limit int) *RootCache {
	return &RootCache{s: s, limit: max(limit, 1), seen: map[signedHeader]*list.Element{}, used: list.New()}
}

// VerifyProof is like the function VerifyProof, but uses the cache for the signature check.
func (c *RootCache) VerifyProof(dir *Directory, p Proof) (Header, error) {
	return verifyProof(dir, c.s, c, p)
}

// Len returns the number of cached headers.
func (c *RootCache) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used.Len()
}

// checkSignature verifies the signature of header with public. c may be nil.
func (c *RootCache) checkSignature(s Sealer, public, header, signature []byte) error {
	if c == nil {
		return s.Verify(public, headerMessage(header), signature)
	}
	key := signedHeader{string(public), string(header), string(signature)}
	if c.hasVerified(key) {
		return nil
	}
	if err := s.Verify(public, headerMessage(header), signature); err != nil {
		return err
	}
	c.addVerified(key)
	return nil
}

func (c *RootCache) hasVerified(key signedHeader) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.seen[key]
	if ok {
		c.used.MoveToFront(e)
	}
	return ok
}

func (c *RootCache) addVerified(key signedHeader) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.seen[key]; ok {
		return
	}
	c.seen[key] = c.used.PushFront(key)
	for c.used.Len() > c.limit {
		if k, ok := c.used.Remove(c.used.Back()).(signedHeader); ok {
			delete(c.seen, k)
		}
	}
}

// VerifyHeader verifies that a region signed a header. It checks the format and the signature. The sender's key must be
// in the directory, not revoked, and valid at the header's time. A header with an acknowledgment is a receipt. Error:
// *RefusedError.
func VerifyHeader(dir *Directory, s Sealer, header, signature []byte) (Header, error) {
	h, key, err := headerWithKey(dir, header)
	if err != nil {
		return Header{}, err
	}
	if err := signatureRefusal(s.Verify(key.Public, headerMessage(header), signature), &h); err != nil {
		return Header{}, err
	}
	return h, nil
}

// headerWithKey decodes a header and finds its signing key, if a member sent it.
func headerWithKey(dir *Directory, header []byte) (Header, Key, error) {
	h, err := DecodeHeader(header)
	if err != nil {
		return Header{}, Key{}, err
	}
	if _, ok := dir.Member(h.From); !ok {
		return Header{}, Key{}, refuse(RefusedSenderUnknown, string(h.From))
	}
	key, err := signerOf(dir, &h)
	return h, key, err
}
