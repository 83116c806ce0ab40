package leader

import "gongji/consensus"

// LacksRoom reports whether no node of the region has room on its disk. Then no new hold begins, so that the rest is
// enough to end those that are placed. A log without a disk always has room.
func LacksRoom(log consensus.Log) bool {
	disks, ok := log.(interface{ GroupLacksRoom() bool })
	return ok && disks.GroupLacksRoom()
}
