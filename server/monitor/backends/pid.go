package backends

import (
	"sync/atomic"

	"datapunk/server/cluster/member"
)

// A PID has the node in its high bits, and below them a counter that wraps around.
const (
	firstPID    = 1000
	pidsPerNode = 1 << 22
	pidRanges   = 1 << 9
)

// NextPID returns the PID for a connection that may become a session. m is nil outside a cluster.
func NextPID(count *atomic.Int32, m *member.Member) int32 {
	pid := firstPID + int32(uint32(count.Add(1))%(pidsPerNode-firstPID))
	if m != nil {
		pid += int32((m.ID()-1)%pidRanges) * pidsPerNode
	}
	return pid
}
