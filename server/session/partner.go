package session

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"

	"datapunk/server/member"
	"datapunk/types/datetime"
)

// Monitors look for PostgreSQL's processes of physical replication. So a leader shows a walsender for each follower that it
// hears, and a follower a walreceiver. They are no sessions.

const walReceiver = "walreceiver"

// partner is another node as such a process.
type partner struct {
	member.Partner
	process
}

type process struct {
	pid     int32
	started datetime.Timestamp // when somebody first looked at it
}

// processes are those of the partners, by their IDs.
type processes struct {
	sync.Mutex
	of map[uint64]process
}

// partners are none on a node by itself.
func (e *Engine) partners() (list []partner) {
	if e.Cluster == nil || e.Cluster.Member() == nil {
		return nil
	}
	_, agreed := e.DB.Stream().Ends()
	others := e.Cluster.Member().Partners(agreed)
	all := &e.role.processes
	all.Lock()
	defer all.Unlock()
	now := map[uint64]process{}
	for _, other := range others {
		p, known := all.of[other.ID]
		if !known {
			p = process{e.PID(), e.Now()}
		}
		now[other.ID], list = p, append(list, partner{other, p})
	}
	all.of = now
	return list
}

// activityRow is its row of pg_stat_get_activity. The client is the other node, at the address where that listens.
func (p *partner) activityRow(privileged bool) []any {
	row := make([]any, 30)
	if row[1], row[3] = p.pid, fmt.Sprint("node", p.ID); !privileged {
		row[5] = "<insufficient privilege>"
		return row
	}
	row[4], row[5], row[6], row[7], row[17] = "active", "", "Activity", "WalSenderMain", walSender
	if p.Leads {
		row[7], row[17] = "WalReceiverMain", walReceiver
	}
	row[10], row[11] = shownTime(p.started), shownTime(datetime.TimestampOf(p.Heard))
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

// senderRow is a follower's row of pg_stat_get_wal_senders.
func (p *partner) senderRow(privileged bool) []any {
	row := make([]any, 12)
	if row[0] = p.pid; !privileged {
		return row
	}
	row[1], row[2], row[9], row[10], row[11] = p.State, lsn(p.Sent.End), 0, "async", shownTime(datetime.TimestampOf(p.Heard))
	if p.Voter {
		row[9], row[10] = 1, "quorum"
	}
	for i, has := range []member.Progress{p.Stored, p.Stored, p.Applied} {
		if row[3+i] = lsn(has.End); has.Lag > 0 {
			row[6+i] = datetime.Interval{Micros: has.Lag.Microseconds()}
		}
	}
	return row
}
