package stats

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"

	"datapunk/server/cluster/member"
	"datapunk/types/datetime"
)

// Monitoring tools expect the processes of physical replication, so a leader shows a walsender for each live follower, and a
// follower shows a walreceiver. These are not sessions.

const walReceiver = "walreceiver"

// Peer is another node as such a process.
type Peer struct {
	member.Partner
	process
}

type process struct {
	PID     int32
	started datetime.Timestamp // when somebody first looked at it
}

// PeerTable gives peers stable PIDs, by node ID.
type PeerTable struct {
	sync.Mutex
	of map[uint64]process
}

// Update replaces the set of peers and returns it.
func (all *PeerTable) Update(others []member.Partner, nextPID func() int32, at datetime.Timestamp) (list []Peer) {
	all.Lock()
	defer all.Unlock()
	now := map[uint64]process{}
	for _, other := range others {
		p, known := all.of[other.ID]
		if !known {
			p = process{nextPID(), at}
		}
		now[other.ID], list = p, append(list, Peer{other, p})
	}
	all.of = now
	return list
}

// activityRow is its row of pg_stat_get_activity. The client is the other node, at the address where that listens.
func (p *Peer) activityRow(privileged bool) []any {
	row := make([]any, 30)
	if row[1], row[3] = p.PID, fmt.Sprint("node", p.ID); !privileged {
		row[5] = "<insufficient privilege>"
		return row
	}
	row[4], row[5], row[6], row[7], row[17] = "active", "", "Activity", "WalSenderMain", WALSender
	if p.Leads {
		row[7], row[17] = "WalReceiverMain", walReceiver
	}
	row[10], row[11] = nullableTime(p.started), nullableTime(datetime.TimestampOf(p.Heard))
	host, port, _ := net.SplitHostPort(p.Address)
	if address, err := netip.ParseAddr(host); err == nil {
		row[12] = address
	} else {
		row[13] = host
	}
	number, _ := strconv.Atoi(port)
	row[14], row[18], row[25], row[27] = int32(number), true, false, false
	return row
}
