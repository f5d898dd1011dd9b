package scan

import (
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// pace lets a long scan, and all that is done to its rows, give way to short transactions.
type pace struct {
	execution uint64             // many short executions of a prepared statement are no long scan
	rows      int                // read since the session was last asked
	since     datetime.Timestamp // op.Session.GiveWay's
}

// paceRows is after how many rows the session is asked.
const paceRows = 2 * vector.Size

// giveWay counts rows that were read, and may wait.
func (s *Table) giveWay(rows int) {
	p := &s.pace
	if p.execution != s.env.Execution {
		*p = pace{execution: s.env.Execution}
	}
	if p.rows += rows; p.rows < paceRows {
		return
	}
	p.rows = 0
	if pacer := s.env.Pacer; pacer != nil {
		pacer.Pause() // GiveWay may sleep
		defer pacer.Pace(s.env.Context)
	}
	if s.yields() {
		p.since = s.env.Session.GiveWay(s.env.Context, p.since)
	}
}

// yields tells whether the scan may wait. That of a transaction which has written does not: others may wait for its rows.
func (s *Table) yields() bool {
	if s.whole != nil {
		return s.yielding
	}
	return s.env.Txn.Assigned() == 0
}
