package files

import (
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

// table is the concatenation of all files that a query names.
type table struct {
	store    Store
	format   format.Format
	request  format.Request
	members  []*member
	columns  []format.Column
	fromPath map[int]string // the columns whose values are in the files' paths: their partition key, or wholePath
	estimate float64        // of the rows, if files were sampled
	parts    func() []piece

	detectedKeys int
	notices      []*pgerr.Error
}

// Findings returns what was found while a table's columns were inferred: how many of the last ones are Hive partition keys that no
// option asked for, and notices about lines that may not be data.
func Findings(opened format.Table) (keys int, notices []*pgerr.Error) {
	if t, ok := opened.(*table); ok {
		return t.detectedKeys, t.notices
	}
	return 0, nil
}

// piece is a part of a file, or (part below 0) a whole one.
type piece struct {
	of   *member
	part int
}

// Columns are those of the table.
func (t *table) Columns() []format.Column { return t.columns }

// Rows is about how many there are, if the other files are like the first.
func (t *table) Rows() float64 {
	if t.estimate > 0 {
		return t.estimate
	}
	first, err := t.members[0].table()
	if err != nil {
		return 1
	}
	return first.Rows() * float64(len(t.members))
}

// manyFiles is from how many files on each is a part, which is opened when its turn comes and closed again.
const manyFiles = 64

func (t *table) pieces() (list []piece) {
	for _, m := range t.members {
		parts := 0
		if len(t.members) < manyFiles {
			if opened, err := m.table(); err == nil { // else the error comes when its rows are read
				parts = opened.Parts()
			}
		}
		for part := range parts {
			list = append(list, piece{m, part})
		}
		if parts == 0 {
			list = append(list, piece{m, -1})
		}
	}
	return list
}

// Parts is how many there are in all files.
func (t *table) Parts() int { return len(t.parts()) }

// Close closes all files.
func (t *table) Close() (err error) {
	for _, m := range t.members {
		if e := m.close(); e != nil {
			err = e
		}
	}
	return err
}
