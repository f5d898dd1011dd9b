package ranked

import (
	"bytes"

	"datapunk/index"
)

// Checker compares an index with the rows of its table.
type Checker struct {
	Snapshot
	Structure Structure
}

// Holds is Structure.Holds for the whole index, given the Entry of a row.
func (c Checker) Holds(e index.Entry) (correct, indexed bool, err error) {
	if pending, found, err := c.Get(e.Key); found || err != nil {
		return bytes.Equal(pending, e.Value), true, err
	}
	rowKey, value, _, err := parsePending(e.Value)
	if err != nil {
		return false, false, err
	}
	return c.Structure.Holds(c.Snapshot, rowKey, value)
}

// Count returns the number of rows in the index.
func (c Checker) Count() (rows int, err error) {
	overridden := map[string]bool{}
	err = c.Pending(func(rowKey, _ []byte, live bool) error {
		if overridden[string(rowKey)] = true; live {
			rows++
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	err = c.Structure.Rows(c.Snapshot, func(rowKey []byte) error {
		if !overridden[string(rowKey)] {
			rows++
		}
		return nil
	})
	return rows, err
}
