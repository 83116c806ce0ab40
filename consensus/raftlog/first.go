package raftlog

import "time"

// applyFirstCommand puts Config.FirstCommand into the log, and waits until it is applied.
func (n *Node) applyFirstCommand(p *nodeParts) error {
	if n.cfg.FirstCommand == nil {
		return nil
	}
	now, err := n.readStampClock()
	if err != nil {
		return err
	}
	now = max(now, p.store.CurrentMark().Stamp+1)
	command := n.cfg.FirstCommand(time.UnixMicro(now).UTC())
	if command == nil {
		return nil
	}
	_, err = awaitEntry(p.raft.Apply(encodePack(now, [][]byte{command}), n.cfg.Tuning.RPCTimeout), 1)
	return err
}
