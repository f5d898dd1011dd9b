package load

import "datapunk/internal/pgerr"

// Ledger accounts for the records of a load. Read is counted where they enter, and the others where their results are known.
type Ledger struct {
	Read     int64 `json:"read"`
	Loaded   int64 `json:"loaded"` // records that have taken effect
	Rejected int64 `json:"rejected"`
	Filtered int64 `json:"filtered"` // records of which a transform, WHERE, a trigger or a rule has left no row
	Rows     int64 `json:"rows"`     // of the target: a transform may make several of a record
}

// Add adds the counts of another load.
func (l *Ledger) Add(other Ledger) {
	l.Read += other.Read
	l.Loaded += other.Loaded
	l.Rejected += other.Rejected
	l.Filtered += other.Filtered
	l.Rows += other.Rows
}

// Balance returns an error unless every record has exactly one result. A load must not commit otherwise.
func (l Ledger) Balance() error {
	if l.Read == l.Loaded+l.Rejected+l.Filtered && min(l.Loaded, l.Rejected, l.Filtered) >= 0 {
		return nil
	}
	return pgerr.Internal("the load does not balance: %d records were read, but %d loaded, %d rejected and %d filtered",
		l.Read, l.Loaded, l.Rejected, l.Filtered)
}

// settle enters the result of writing some records.
func (l *Ledger) settle(records int, w Written) {
	l.Add(Ledger{Read: -w.Postponed, Loaded: int64(records) - w.Postponed - w.Filtered, Filtered: w.Filtered, Rows: w.Rows})
}
