package raftlog

// This file keeps nodes of different histories apart. Two groups that were formed with the same members use the same
// indexes and terms for different entries, so raft alone would take the folder of one for a replica of the other.
//
// Both ends of a new stream send their lineage, and close the stream if the two conflict.

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
)

// lineage says which history a node's log belongs to.
type lineage struct {
	name [sha256.Size]byte // the digest of Config.History; zero until the history has a name
	// index is an entry at which the history already had its name. Without a name, it is the last applied entry.
	index uint64
}

const (
	lineageName = "history" // a file, because the state may lose its name in a crash while the log keeps its entries
	lineageLen  = sha256.Size + 8 + crc32.Size
)

func (l lineage) isNamed() bool { return l.name != [sha256.Size]byte{} }

// conflicts reports whether two logs cannot be replicas. A replica has no name only until it reaches the naming entry.
func (l lineage) conflicts(o lineage) bool {
	switch {
	case l.isNamed() && o.isNamed():
		return l.name != o.name
	case l.isNamed():
		return o.index >= l.index
	}
	return o.isNamed() && l.index >= o.index
}

func (l lineage) encode() []byte {
	b := binary.BigEndian.AppendUint64(l.name[:], l.index)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// decodeLineage returns the zero value, which conflicts with nothing, for corrupted bytes.
func decodeLineage(b []byte) lineage {
	if len(b) != lineageLen {
		return lineage{}
	}
	l := lineage{name: [sha256.Size]byte(b), index: binary.BigEndian.Uint64(b[sha256.Size:])}
	if !slices.Equal(l.encode(), b) {
		return lineage{}
	}
	return l
}

func readLineage(r io.Reader) (lineage, error) {
	b := make([]byte, lineageLen)
	_, err := io.ReadFull(r, b)
	return decodeLineage(b), err
}

// lineages has a node's own lineage, and the addresses at which it has found another one.
type lineages struct {
	mu      sync.Mutex
	own     lineage
	foreign map[string]bool
}

func (l *lineages) getOwn() lineage {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.own
}

func (l *lineages) setOwn(own lineage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.own = own
}

// noteDial records the result of a dial, and reports whether it has found a new foreign node.
func (l *lineages) noteDial(addr string, foreign bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.foreign[addr]
	if delete(l.foreign, addr); foreign {
		l.foreign[addr] = true
	}
	return foreign && !known
}

func (n *Node) lineagePath() string { return n.cfg.FS.PathJoin(n.cfg.Dir, lineageName) }

// loadLineage runs before the node talks to any other.
func (n *Node) loadLineage() {
	b, _ := readLimited(n.cfg.FS, n.lineagePath(), lineageLen) // without the file, the state has the name
	n.lineages.setOwn(decodeLineage(b))
}

// forgetLineage is for a node whose log and state were removed.
func (n *Node) forgetLineage() error {
	if !n.lineages.getOwn().isNamed() {
		return nil
	}
	n.lineages.setOwn(lineage{})
	return removeTree(n.cfg.FS, n.lineagePath())
}

// followLineage is called by the goroutine that applies entries, whenever the state has moved to an index.
func (n *Node) followLineage(index uint64) {
	if n.cfg.History == nil {
		return
	}
	own, name := n.lineages.getOwn(), n.cfg.History()
	switch named := (lineage{sha256.Sum256([]byte(name)), index}); {
	case name == "" && !own.isNamed():
		n.lineages.setOwn(lineage{index: index})
	case name != "" && named.name != own.name:
		n.lineages.setOwn(named)
		if err := replaceFile(n.cfg.FS, n.lineagePath(), named.encode()); err != nil {
			n.cfg.Logger.Warn("failed to store the name of the history; retrying at the next start", slog.Any("error", err))
		}
	}
}

// ForeignMembers returns the IDs of the running voters whose folders belong to another history than this node's.
func (n *Node) ForeignMembers() []string {
	p, err := n.activeParts()
	if err != nil {
		return nil
	}
	others := n.otherMembers(p)
	n.lineages.mu.Lock()
	defer n.lineages.mu.Unlock()
	var ids []string
	for _, o := range others {
		if n.lineages.foreign[o.Addr] {
			ids = append(ids, o.ID)
		}
	}
	return ids
}

// watchLineage closes the streams to foreign nodes that were opened before this node knew its own history.
func (n *Node) watchLineage(p *nodeParts) {
	own := n.lineages.getOwn()
	p.mux.mu.Lock()
	conns := slices.Collect(maps.Keys(p.mux.conns))
	p.mux.mu.Unlock()
	for _, c := range conns {
		if other := c.lineage.Load(); other != nil && own.conflicts(*other) {
			c.Close()
		}
	}
	foreign := n.ForeignMembers()
	p.rejoin.forgetMembers(foreign)
	n.setRefusal(RefusedHistory, 2*len(foreign) >= p.voterCount())
}
