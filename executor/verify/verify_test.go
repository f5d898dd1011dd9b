package verify_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"datapunk/executor/backfill/backfilltest"
	"datapunk/executor/verify"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
)

// TestDamage overwrites one key of a table or its index, and compares what each of the three checks finds.
func TestDamage(t *testing.T) {
	type pair struct{ key, value []byte }
	for _, c := range []struct {
		name    string
		damage  func(rows, entries []pair) pair
		report  string
		index   pgerr.Code
		badRows int
	}{
		{"none", func(rows, _ []pair) pair { return rows[0] }, "", "", 0},
		{"truncated row", func(rows, _ []pair) pair { return pair{rows[0].key, rows[0].value[:1]} }, "cannot be read", pgerr.DataCorrupted, 1},
		{"misplaced row", func(rows, _ []pair) pair { return pair{rows[0].key, rows[1].value} }, "belongs at", pgerr.IndexCorrupted, 1},
		{"wrong entry", func(_, e []pair) pair { return pair{e[0].key, e[1].value} }, "lacks the entry", pgerr.IndexCorrupted, 0},
		{"extra entry", func(_, e []pair) pair { return pair{append(e[0].key, 1), e[0].value} }, "has 3 entries", pgerr.IndexCorrupted, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			must := func(err error) {
				if t.Helper(); err != nil {
					t.Fatal(err)
				}
			}
			x, old := backfilltest.New(t, [2]int32{1, 10}, [2]int32{2, 20})
			r := old.Clone()
			must(x.Rewrite(old, r, nil, nil)) // builds the index
			index := x.Writer.Snapshot().Relation(r.Indexes[0])
			read := func(storage uint32) (list []pair) {
				span := kv.Span{Start: kv.StoragePrefix(nil, kv.StorageID(storage)), End: kv.StoragePrefix(nil, kv.StorageID(storage+1))}
				must(x.ForEach(x.Txn.LatestScan(span, kv.ScanOptions{}), func(key, value []byte) error {
					list = append(list, pair{bytes.Clone(key), bytes.Clone(value)})
					return nil
				}))
				return list
			}
			p := c.damage(read(r.Storage), read(index.Storage))
			backfilltest.Put(t, x.Txn, p.key, p.value)

			checker, report := &verify.Checker{Runner: x}, ""
			must(checker.Check(r, false, func(format string, args ...any) { report += fmt.Sprintf(format, args...) }))
			if !strings.Contains(report, c.report) || c.report == "" && report != "" {
				t.Errorf("Check reports %q", report)
			}
			err := checker.CheckIndex(r, index, function.CheckIndex{Rows: true, Search: true})
			if (err != nil || c.index != "") && !pgerr.Is(err, c.index) {
				t.Errorf("CheckIndex: %v", err)
			}
			bad, err := checker.CheckTable(r, function.CheckTable{})
			if must(err); len(bad) != c.badRows {
				t.Errorf("CheckTable: %v", bad)
			}
		})
	}
}
