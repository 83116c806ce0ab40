package raftlog

// This file has what a process needs that runs members of many groups.

// HasDiskFailed says whether Run has ended over its disk, even if it was being stopped and returned nil. A write may
// then still be under way until the process ends, and would damage the files of a new Node on the same folder.
func (n *Node) HasDiskFailed() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.diskFailed
}
