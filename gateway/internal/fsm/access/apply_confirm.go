package access

// This file keeps up to where each node has the files of what leaves the state. Content leaves it only when a majority
// of the nodes has the file, so that a lost disk loses nothing.

import (
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// confirmationKey stands before a node's name, under state.KeyArchive for evidence and state.KeyAudit for audit lines.
const confirmationKey = "n"

// Bounds of the list of nodes. A region has at most a handful, but those that were replaced stay in it.
const (
	confirmationsMax = 64
	nodeMax          = 64 // bytes of a name
)

// ConfirmFiles records up to which number a node has the files of one kind on its disk.
func (x *Office) ConfirmFiles(prefix byte, node string, through uint64) state.Outcome {
	if node == "" || len(node) > nodeMax {
		return state.Refuse(code.InvalidRequest)
	}
	if all := x.confirmations(prefix); len(all) >= confirmationsMax {
		if _, known := all[node]; !known {
			return state.Refuse(code.RateLimited)
		}
	}
	x.Store(prefix, confirmationKey+node, &FileConfirmation{through})
	return state.Outcome{}
}

// CountFiles returns how many nodes have the files of one kind up to a number.
func (x *Office) CountFiles(prefix byte, number uint64) int {
	n := 0
	for _, through := range x.confirmations(prefix) {
		if through >= number {
			n++
		}
	}
	return n
}

func (x *Office) confirmations(prefix byte) map[string]uint64 {
	all, err := readConfirmations(x.Txn, prefix)
	if err != nil {
		x.Fail(err)
	}
	return all
}

func readConfirmations(r consensus.Reader, prefix byte) (map[string]uint64, error) {
	out := map[string]uint64{}
	var failed error
	lo := state.Key(prefix, confirmationKey)
	r.Scan(lo, state.PrefixEnd(lo), func(key, value []byte) bool {
		var c FileConfirmation
		failed = record.Decode(value, &c)
		out[string(key[len(lo):])] = c.Through
		return failed == nil
	})
	return out, failed
}

// ConfirmAudit records up to which line a node has the files of the audit log on its disk.
func (x *Office) ConfirmAudit(_ time.Time, c *ConfirmAudit) state.Outcome {
	return x.ConfirmFiles(state.KeyAudit, c.Node, c.Through)
}

// ArchiveNodes returns for each node up to which archive of evidence it has the files on its disk.
func (v View) ArchiveNodes() (map[string]uint64, error) {
	return readConfirmations(v.State, state.KeyArchive)
}

// PaymentArchiveNodes returns for each node up to which payment archive it has the files on its disk.
func (v View) PaymentArchiveNodes() (map[string]uint64, error) {
	return readConfirmations(v.State, state.KeyPaymentArchive)
}

// AuditNodes returns for each node up to which line it has the files of the audit log on its disk.
func (v View) AuditNodes() (map[string]uint64, error) {
	return readConfirmations(v.State, state.KeyAudit)
}
