package federation

// This file builds the Merkle tree over a parcel's messages, so that each can be proven without revealing the others.

import (
	"encoding/binary"
	"slices"
)

// The first byte of each hash input gives its type, so that a leaf cannot be presented as a node, or persons as a leaf.
// RFC 6962 section 2.1 does the same. The link's chain uses 0x03.
const (
	tagLeaf    = 0x00
	tagNode    = 0x01
	tagPersons = 0x02
)

// prefixSize is the size of class ‖ number ‖ chain ‖ id.
const prefixSize = 1 + 8 + HashSize + IDSize

// Leaf returns a message's leaf in its parcel's tree:
//
//	H(0x00 ‖ salt ‖ H(class ‖ number ‖ chain ‖ id ‖ body) ‖ personsDigest)
//
// The prefix before the body has a fixed width, so the signature also covers the message's position on its link.
// PersonsDigest is zero if there are no persons. A retransmitted message has the same leaf, because its salt is derived
// deterministically.
func Leaf(h Hash, m *Message) [HashSize]byte {
	var prefix [prefixSize]byte
	prefix[0] = byte(m.Class)
	binary.BigEndian.PutUint64(prefix[1:], m.Number)
	copy(prefix[9:], m.Chain[:])
	copy(prefix[9+HashSize:], m.ID[:])
	body := h.sumCopy(prefix[:], m.Body)
	return h.sumCopy([]byte{tagLeaf}, m.Salt[:], body[:], m.PersonsDigest[:])
}

// PersonsDigest returns the commitment to persons, H(0x02 ‖ salt ‖ persons). It is zero if there are no persons.
func PersonsDigest(h Hash, salt [SaltSize]byte, persons []byte) [HashSize]byte {
	if len(persons) == 0 {
		return [HashSize]byte{}
	}
	return h.sumCopy([]byte{tagPersons}, salt[:], persons)
}

func hashNode(h Hash, left, right [HashSize]byte) [HashSize]byte {
	return h.sumCopy([]byte{tagNode}, left[:], right[:])
}

// hashLevel computes the next level of the tree in place. An unpaired last node is promoted unchanged. The number of
// leaves, which is in the signed header, determines where this happens.
func hashLevel(h Hash, nodes [][HashSize]byte) [][HashSize]byte {
	up := nodes[:0]
	for i := 0; i < len(nodes); i += 2 {
		if i+1 == len(nodes) {
			up = append(up, nodes[i])
			continue
		}
		up = append(up, hashNode(h, nodes[i], nodes[i+1]))
	}
	return up
}

// Root returns the Merkle root over leaves. It is zero if there are no leaves.
func Root(h Hash, leaves [][HashSize]byte) [HashSize]byte {
	if len(leaves) == 0 {
		return [HashSize]byte{}
	}
	nodes := append([][HashSize]byte(nil), leaves...)
	for len(nodes) > 1 {
		nodes = hashLevel(h, nodes)
	}
	return nodes[0]
}

// Path returns the path from leaf i to the root, from the bottom up. It has the sibling at each level, except at levels
// where the node is promoted. It is nil if i is out of range.
func Path(h Hash, leaves [][HashSize]byte, i int) [][HashSize]byte {
	if i < 0 || i >= len(leaves) {
		return nil
	}
	return hashTree(h, leaves).pathOf(i)
}

// tree has the levels below the root, starting with the leaves.
type tree [][][HashSize]byte

func hashTree(h Hash, leaves [][HashSize]byte) tree {
	var t tree
	for nodes := leaves; len(nodes) > 1; nodes = hashLevel(h, slices.Clone(nodes)) {
		t = append(t, nodes)
	}
	return t
}

func (t tree) pathOf(i int) [][HashSize]byte {
	path := make([][HashSize]byte, 0, len(t))
	for _, nodes := range t {
		if sibling := i ^ 1; sibling < len(nodes) {
			path = append(path, nodes[sibling])
		}
		i /= 2
	}
	return path
}

// VerifyPath reports whether leaf is at position index in the tree that has count leaves and the given root. Every node
// of path must be used.
func VerifyPath(h Hash, leaf [HashSize]byte, index, count uint32, path [][HashSize]byte, root [HashSize]byte) bool {
	if index >= count {
		return false
	}
	at := leaf
	for ; count > 1; index, count = index/2, (count+1)/2 {
		if index%2 == 0 && index+1 == count {
			continue
		}
		if len(path) == 0 {
			return false
		}
		if index%2 == 1 {
			at = hashNode(h, path[0], at)
		} else {
			at = hashNode(h, at, path[0])
		}
		path = path[1:]
	}
	return len(path) == 0 && at == root
}
