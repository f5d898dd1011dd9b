package postgres_fdw

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/kv"
)

// evidence is what the log has to show by some position, where the catalog cannot tell harmless DDL from drift.
type evidence struct {
	By kv.Position
	// A new partition's oldest rows were written by one transaction. If Rows is 0, a new file has to be explained by TRUNCATE.
	XID  uint32
	Rows int64
}

func expectTruncation(ctx context.Context, side *connection) (*evidence, error) {
	row, err := side.row(ctx, 1, "SELECT pg_current_wal_insert_lsn()")
	if err != nil {
		return nil, err
	}
	by, err := parseLSN(row[0])
	return &evidence{By: by}, err
}

// expectRows returns nil if all rows of a new partition are younger than its attachment.
func expectRows(ctx context.Context, side *connection, l *leaf) (*evidence, error) {
	result, err := side.query(ctx, fmt.Sprintf(`SELECT xmin::text, count(*), pg_current_wal_insert_lsn() FROM %s
		WHERE age(xmin) >= (SELECT coalesce(min(age(id::xid)), -2147483647) FROM unnest(string_to_array(%s, ' ')) id)
		GROUP BY 1 ORDER BY max(age(xmin)) DESC LIMIT 1`, l.Name, ext.QuoteLiteral(strings.TrimSpace(l.Attached))))
	if err != nil || len(result.Rows) == 0 {
		return nil, err
	}
	row := result.Rows[0]
	if len(row) != 3 {
		return nil, errProtocol()
	}
	xid, badXID := strconv.ParseUint(string(row[0]), 10, 32)
	rows, badRows := strconv.ParseInt(string(row[1]), 10, 64)
	by, err := parseLSN(string(row[2]))
	return &evidence{by, uint32(xid), rows}, cmp.Or(err, badXID, badRows)
}

// countRow is called for a row that the current transaction has written to a partition.
func (x *stream) countRow(t *followed, l *leaf) {
	if l == nil || l.Expected == nil || l.Expected.XID != x.current.XID {
		return
	}
	key := [2]int{t.table.Index, int(l.OID)}
	if x.counted[key]++; x.counted[key] == l.Expected.Rows {
		delete(x.counted, key)
		l.Expected = nil
		x.remember(t)
	}
}

// checkEvidence fails if the log has not shown what it should have.
func (x *stream) checkEvidence() error {
	for _, t := range x.tables {
		for _, l := range t.Leaves {
			switch {
			case l.Expected == nil || x.position < l.Expected.By && !x.ended():
			case l.Expected.Rows > 0:
				return t.drift("partition %s was attached with rows", l.Name)
			default:
				return t.recopy("it was altered and rewritten")
			}
		}
	}
	return nil
}
