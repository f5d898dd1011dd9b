// Package cursor implements a position in a query's result, which FETCH and MOVE change. A Declared cursor adds the options of
// DECLARE, and tracks the row for WHERE CURRENT OF.
//
// A cursor reads only as much of its Source as is requested. A scrollable or holdable cursor stores the rows that it has read,
// in memory up to work_mem and then in a temporary file.
//
// Invariant: rows are numbered from 1 in query order. The position is 0 before the first row, and the row count plus 1 after
// the last.
package cursor

import (
	"math"

	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Out receives rows, which are valid until it returns.
type Out = func(*vector.Batch) error

// Source is a running query.
type Source interface {
	// Types returns the types of its columns.
	Types() []*types.Type
	// Fetch passes up to limit rows to out, or all if limit is 0. It reports whether the query has ended.
	Fetch(limit int64, out Out) (ended bool, err error)
	// Reversible reports whether PostgreSQL could run the query backwards, and Restart would produce the same rows.
	Reversible() bool
	Restart()
	// Space returns memory and temporary files for stored rows. The cursor closes it.
	Space() *spill.Space
}

// Scroll is a cursor's SCROLL option.
type Scroll uint8

// A cursor without the option (Unsaid) can move backwards if its Source is reversible.
const (
	Unsaid Scroll = iota
	Both          // SCROLL
	Ahead         // NO SCROLL
)

// Direction is the direction of FETCH.
type Direction uint8

// The directions.
const (
	Forward Direction = iota
	Backward
	Absolute
	Relative
)

// All is the count of FETCH ALL.
const All = math.MaxInt64

// Cursor is a position in the rows of a Source.
type Cursor struct {
	source Source        // nil once the query has ended and its rows are stored
	key    func() []byte // returns the key of the source's last row; may be nil
	scroll Scroll
	kept   *kept // the stored rows; nil if rows are streamed
	have   int64 // rows read
	at     int64
	ended  bool // all rows are read
	// out receives the rows that pass through, and may be nil. counting is count, bound once so that a FETCH does not allocate.
	out, counting Out
}

// New opens a cursor. key, if not nil, returns the key of the source's last row.
func New(source Source, scroll Scroll, key func() []byte) *Cursor {
	c := &Cursor{source: source, scroll: scroll, key: key}
	if scroll == Both {
		c.keep()
	}
	return c
}

// Over opens a cursor on the rows of a finished statement. rows is nil if there are none.
func Over(rows *vector.Batch, scroll Scroll) *Cursor {
	c := &Cursor{scroll: scroll, ended: true, kept: &kept{}}
	if rows != nil {
		c.kept, c.have = keptOf(rows), int64(rows.N)
	}
	return c
}

// Close releases the stored rows.
func (c *Cursor) Close() {
	if c.kept != nil {
		c.kept.close()
	}
}

// GoesBack reports whether FETCH may go backwards.
func (c *Cursor) GoesBack() bool {
	return c.scroll == Both || c.scroll == Unsaid && c.source != nil && c.source.Reversible()
}

// OnRow reports whether the cursor is on a row, rather than before the first or after the last.
func (c *Cursor) OnRow() bool { return c.at > 0 && c.at <= c.have }

// Key returns the key of the current row. The cursor must have been created with a key function.
func (c *Cursor) Key() ([]byte, error) {
	if c.kept != nil {
		return c.kept.key(c.at)
	}
	return c.key(), nil
}

// Drain runs the query to its end, and stores the rows that the cursor can still reach.
func (c *Cursor) Drain() error {
	if c.kept == nil {
		c.keep()
	}
	return c.read(All)
}

// Hold makes the cursor independent of its source, whose transaction is about to end.
func (c *Cursor) Hold() error {
	if c.key = nil; c.kept != nil {
		c.kept.forgetKeys()
	}
	if c.GoesBack() {
		if err := c.scrollable(); err != nil {
			return err
		}
	}
	if err := c.Drain(); err != nil {
		return err
	}
	c.source = nil
	return nil
}

// Move moves the cursor, and passes the rows that it traverses to out, which may be nil. Absolute and Relative pass only the
// row that they reach. It returns the number of rows.
func (c *Cursor) Move(direction Direction, count int64, out Out) (int64, error) {
	switch direction {
	case Backward:
		count = -min(max(count, -All), All-1)
	case Absolute:
		if count < 0 {
			if err := c.scrollable(); err != nil {
				return 0, err
			}
			if err := c.read(All); err != nil {
				return 0, err
			}
			count = max(c.have+1+count, 0)
		}
		return c.seek(count, out)
	case Relative:
		if count != 0 {
			return c.seek(max(c.at+min(count, All-c.at), 0), out)
		}
	}
	switch {
	case count > 0:
		return c.forward(count, out)
	case count < 0:
		return c.backward(max(c.at+count, 0), out)
	case !c.OnRow():
		return 0, nil
	}
	return c.seek(c.at, out) // the current row again
}

// Streams reports whether the cursor passes on the batches of its source, without storing rows or keys.
func (c *Cursor) Streams() bool { return c.kept == nil && c.key == nil }

// Some advances a cursor that streams by up to n rows, for a source that may return fewer although it has not ended.
func (c *Cursor) Some(n int64, out Out) error {
	_, err := c.pass(n, out)
	if !c.ended {
		c.at = c.have
	}
	return err
}

// keep starts storing the rows that are read.
func (c *Cursor) keep() { c.kept = newKept(c.source, c.have, c.key != nil) }

// scrollable enables backward movement, if that is allowed. A cursor that was not declared SCROLL restarts its query, and
// stores the rows.
func (c *Cursor) scrollable() error {
	if !c.GoesBack() {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cursor can only scan forward").
			WithHint("Declare it with SCROLL option to enable backward scan.")
	}
	if c.scroll == Both {
		return nil
	}
	c.source.Restart()
	c.scroll, c.have, c.ended = Both, 0, false
	c.keep()
	return c.read(c.at)
}

// read makes sure that a cursor that keeps its rows has read row n, if there is one.
func (c *Cursor) read(n int64) error {
	for !c.ended && c.have < n {
		most := min(n-c.have, 1<<20)
		if c.key != nil {
			most = 1 // to know the key of each
		}
		ended, err := c.source.Fetch(most, func(b *vector.Batch) error {
			c.have += int64(b.Rows())
			return c.kept.add(b, c.key)
		})
		if err != nil {
			return err
		}
		c.ended = ended
	}
	return nil
}

// forward advances by up to n rows.
func (c *Cursor) forward(n int64, out Out) (int64, error) {
	if c.kept == nil {
		return c.pass(n, out)
	}
	from, to := c.at, c.at+min(n, All-c.at-1)
	if err := c.read(to); err != nil {
		return 0, err
	}
	c.at = min(to, c.have+1)
	passed := max(min(to, c.have)-from, 0)
	return passed, c.kept.give(from+1, passed, 1, out)
}

// pass advances by up to n rows without storing them.
func (c *Cursor) pass(n int64, out Out) (int64, error) {
	if c.ended {
		c.at = c.have + 1
		return 0, nil
	}
	limit, before := n, c.have
	if n >= All-1 {
		limit = 0
	}
	if c.counting == nil {
		c.counting = c.count
	}
	c.out = out
	count := c.counting
	var err error
	if c.key != nil && limit > 1 {
		// Fetch the last row separately, so that its key is known.
		if c.ended, err = c.source.Fetch(limit-1, count); err == nil && !c.ended {
			c.ended, err = c.source.Fetch(1, count)
		}
	} else {
		c.ended, err = c.source.Fetch(limit, count)
	}
	if c.at = c.have; c.have-before < n {
		c.at++
	}
	return c.have - before, err
}

func (c *Cursor) count(b *vector.Batch) error {
	if c.have += int64(b.Rows()); c.out == nil {
		return nil
	}
	return c.out(b)
}

// backward moves back to a position.
func (c *Cursor) backward(to int64, out Out) (int64, error) {
	if err := c.scrollable(); err != nil {
		return 0, err
	}
	from := c.at
	passed := max(from-max(to, 1), 0)
	c.at = to
	return passed, c.kept.give(from-1, passed, -1, out)
}

// seek moves to a row, and passes only that row to out.
func (c *Cursor) seek(to int64, out Out) (int64, error) {
	if to <= c.at && c.at > 0 {
		if err := c.scrollable(); err != nil {
			return 0, err
		}
		if c.at = to; !c.OnRow() {
			return 0, nil
		}
		return 1, c.kept.give(to, 1, 1, out)
	}
	if to == 0 {
		return 0, nil
	}
	if skip := to - c.at - 1; skip > 0 {
		if _, err := c.forward(skip, nil); err != nil {
			return 0, err
		}
	}
	return c.forward(1, out)
}
