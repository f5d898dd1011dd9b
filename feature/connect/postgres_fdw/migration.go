package postgres_fdw

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/internal/retry"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/server/replication/logicalrep"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

// The catalog is ahead of the log, and the log names columns without their numbers. So a table keeps the columns of its position, and
// those of the catalog are pending until the log describes the table differently, or reaches the position at which the catalog was
// read. Rows from between several migrations are converted to the last. What makes no earlier row invalid, such as a wider type,
// is not held back.

var _ connector.Migrator = wrapper{}

// shape is the columns of a table.
type shape struct {
	Key     []string
	Columns []remoteColumn
	Width   int // the highest column number, including dropped ones; 0 in the states of earlier releases
}

// earlierShape is the oldest shape that the log may still have, until a position.
type earlierShape struct {
	shape
	Until kv.Position
}

// pendingShape is what the catalog has instead of a table's shape.
type pendingShape struct {
	shape
	dropped bool
	// by is a position after the migration, unless that was committed asynchronously. until is one in any case, but an idle server
	// takes a while to reach it.
	by, until kv.Position
}

func (s *shape) column(name string) *remoteColumn {
	if i := slices.IndexFunc(s.Columns, func(c remoteColumn) bool { return c.Name == name }); i >= 0 {
		return &s.Columns[i]
	}
	return nil
}

func (s *shape) numbered(number int) *remoteColumn {
	if i, found := slices.BinarySearchFunc(s.Columns, number, func(c remoteColumn, number int) int { return c.Number - number }); found {
		return &s.Columns[i]
	}
	return nil
}

func (s *shape) keyNumbers() []int {
	return sliceutil.Map(s.Key, func(name string) int { return cmp.Or(s.column(name), &remoteColumn{}).Number })
}

// logged returns the columns that the log has.
func (s *shape) logged() []remoteColumn {
	return slices.DeleteFunc(slices.Clone(s.Columns), func(c remoteColumn) bool { return c.Generated })
}

// Definition implements connector.Migrator.
func (wrapper) Definition(_ *function.Env, _ fdw.ChangeRequest, _ int, state string) (*connector.Definition, error) {
	var d definition
	if err := json.Unmarshal([]byte(state), &d); err != nil {
		return nil, err
	}
	out := &connector.Definition{Identity: int64(d.OID), Dropped: d.Dropped}
	for _, c := range d.Columns {
		column := connector.Column{ID: c.Number, Name: c.Name, Type: c.TypeName, Custom: c.Custom, Collation: c.Collation, Generated: c.Expression,
			NotNull: c.NotNull, Key: slices.Contains(d.Key, c.Name), Fill: c.fill()}
		if t := types.Builtin(c.Type); c.TypeName == "" && t != nil {
			column.Type = format.TypeName(t, c.Mod)
		}
		out.Columns = append(out.Columns, column)
	}
	return out, nil
}

func (c *remoteColumn) fill() *string {
	if len(c.Fills) == 0 {
		return nil
	}
	element := strings.TrimSuffix(strings.TrimPrefix(c.Fills[0], "{"), "}")
	if quoted, ok := strings.CutPrefix(element, `"`); ok {
		element = unescaper.Replace(strings.TrimSuffix(quoted, `"`))
	}
	return &element
}

var unescaper = strings.NewReplacer(`\\`, `\`, `\"`, `"`)

func (t *followed) recopy(format string, args ...any) error {
	return &connector.Recopy{Tables: []int{t.table.Index}, Drift: t.drift(format, args...)}
}

// compareColumns fails if DDL may have changed the values of a column.
func (t *followed) compareColumns(old *definition, rewritten bool) error {
	for _, before := range old.Columns {
		switch c := t.numbered(before.Number); {
		case c == nil || !t.loads(before.Name) && !t.loads(c.Name):
		case c.Version != before.Version && rewritten || c.Generated != before.Generated:
			return t.recopy("column \"%s\" was altered, and the table rewritten", c.Name)
		case slices.ContainsFunc(before.Labels, func(label string) bool { return !slices.Contains(c.Labels, label) }):
			return t.recopy("a label of column \"%s\" was renamed", c.Name)
		}
	}
	for _, c := range t.Columns {
		if old.numbered(c.Number) == nil && !c.Generated && t.loads(c.Name) && (rewritten || len(c.Fills) > 1 || c.Missing && c.Fills == nil) {
			return t.recopy("column \"%s\" was added, and existing rows may have values in it", c.Name)
		}
	}
	return nil
}

// holdBack gives a table, which has the catalog's definition, the columns and names of its last state.
func (t *followed) holdBack(old *definition) {
	latest := t.shape
	t.shape, t.Earlier, t.FormerNames = shape{old.Key, slices.Clone(old.Columns), cmp.Or(old.Width, latest.Width)}, old.Earlier, old.FormerNames
	for i, before := range t.Columns {
		if c := latest.numbered(before.Number); c != nil {
			c.NotNull = c.NotNull && (before.NotNull || old.Width == 0) // the log may have nulls from before it was set
			t.Columns[i] = *c
			t.Columns[i].Name = before.Name
		}
	}
	// The log does not show where a generated column was dropped, and its expression may fail for the rows after that.
	t.Columns = slices.DeleteFunc(t.Columns, func(c remoteColumn) bool { return c.Generated && latest.numbered(c.Number) == nil })
	if !reflect.DeepEqual(t.shape, latest) {
		t.pending = &pendingShape{shape: latest}
	}
}

// locatePending gives the pending shape of a table its positions, which stay while it does.
func (x *stream) locatePending(ctx context.Context, t *followed) error {
	p := t.pending
	if last := x.tables[t.table.Index]; p == nil {
		return nil
	} else if last != nil && last.pending != nil && last.pending.dropped == p.dropped && reflect.DeepEqual(last.pending.shape, p.shape) {
		t.pending = last.pending
		return nil
	}
	row, err := x.side.row(ctx, 2, `SELECT CASE current_setting('synchronous_commit') WHEN 'off' THEN pg_current_wal_insert_lsn()
		ELSE pg_current_wal_flush_lsn() END, pg_current_wal_insert_lsn()`)
	if err == nil {
		p.by, err = parseLSN(row[0])
	}
	if err == nil {
		p.until, err = parseLSN(row[1])
	}
	return err
}

// migrate makes a table's pending shape its own, and ends the batch.
func (x *stream) migrate(t *followed) {
	d, p := t.definition, t.pending
	if d.Dropped = p.dropped; !p.dropped {
		d.shape, d.Earlier = p.shape, &earlierShape{cmp.Or(t.Earlier, &earlierShape{shape: t.shape}).shape, p.until}
	}
	x.replace(newFollowed(t.table.Index, t.request, d))
	x.migrating = true
}

// migrateReached migrates the tables that have no changes between their migration and the position. A snapshot's locks keep the
// catalog as it is at the stream's end.
func (x *stream) migrateReached() {
	for _, t := range x.tables {
		if t.pending != nil && (x.position >= t.pending.by || x.ended() && t.Versioned) {
			x.migrate(t)
		} else if t.Earlier != nil && t.pending == nil && x.position >= t.Earlier.Until {
			t.Earlier = nil
			x.remember(t)
		}
	}
}

// Redeclare implements connector.Redeclarer.
func (x *stream) Redeclare(table int, foreign *fdw.Table) {
	x.request.Tables[table].Table = foreign
	x.tables[table] = x.tables[table].redeclared(foreign)
}

// Redeclare implements connector.Redeclarer.
func (x *snapshot) Redeclare(table int, foreign *fdw.Table) {
	x.tables[table] = x.tables[table].redeclared(foreign)
}

func (t *followed) redeclared(foreign *fdw.Table) *followed {
	request := t.request
	request.Table = foreign
	again := newFollowed(t.table.Index, request, t.definition)
	again.pending = t.pending
	return again
}

// numberColumns returns the numbers of the columns that the log describes, or 0 for one that was dropped long ago.
func (t *followed) numberColumns(described []logicalrep.Column) ([]int, error) {
	first, last := &t.shape, &t.shape
	if t.Earlier != nil {
		first = &t.Earlier.shape
	}
	if t.pending != nil && !t.pending.dropped {
		last = &t.pending.shape
	}
	var kept []int
	for _, c := range first.logged() {
		if last.numbered(c.Number) != nil {
			kept = append(kept, c.Number)
		}
	}
	added := len(slices.DeleteFunc(slices.Clone(last.Columns), func(c remoteColumn) bool { return c.Number <= first.Width }))
	fleeting := last.Width-first.Width > added // columns have come and gone
	numbers, latest := make([]int, len(described)), last.logged()
	if first != last && t.Kind == "r" && !fleeting && t.FormerNames == nil && len(kept) == len(first.logged()) && len(kept) <= len(described) && len(described) <= len(latest) {
		for i := range numbers { // none was dropped, so their places tell, whatever their names
			numbers[i] = latest[i].Number
		}
		return numbers, nil
	}
	for i, c := range described {
		for _, s := range []*shape{first, &t.shape, last} {
			if known := s.column(c.Name); known != nil && numbers[i] != 0 && numbers[i] != known.Number || known != nil && fleeting && known.Number > first.Width {
				return nil, t.recopy("several columns may have had the name \"%s\"", c.Name)
			} else if known != nil {
				numbers[i] = known.Number
			}
		}
		if numbers[i] == 0 && t.loads(c.Name) && !slices.Contains(t.FormerNames, c.Name) {
			return nil, t.recopy("column \"%s\" was renamed or dropped", c.Name)
		}
	}
	for _, number := range kept {
		if c := last.numbered(number); first != last && !slices.Contains(numbers, number) && t.loads(c.Name) {
			return nil, t.recopy("column \"%s\" has had another name", c.Name)
		}
	}
	return numbers, nil
}

// describes reports whether the log's columns are exactly the table's.
func (t *followed) describes(described []logicalrep.Column, numbers []int) bool {
	for i, c := range described {
		if own := t.numbered(numbers[i]); numbers[i] != 0 && (own == nil || own.Name != c.Name) {
			return false
		}
	}
	return !slices.ContainsFunc(t.logged(), func(c remoteColumn) bool { return !slices.Contains(numbers, c.Number) })
}

// awaitVisible waits until queries see the current transaction, which the server sends a moment earlier, or before a synchronous
// standby has confirmed it. With onlyDDL it waits only for one that has locked a relation exclusively.
func (x *stream) awaitVisible(ctx context.Context, onlyDDL bool) error {
	pauses := retry.Policy{First: time.Millisecond, Max: 10 * time.Second}
	if !slices.ContainsFunc(x.tables, func(t *followed) bool { return t.Versioned }) {
		return nil
	}
	for n := 0; ; n++ {
		row, err := x.side.row(ctx, 1, fmt.Sprintf(`WITH locks AS (SELECT * FROM pg_locks WHERE granted)
			SELECT count(*) FROM locks WHERE locktype = 'transactionid' AND transactionid::text = '%d'
				AND (NOT %t OR pid IN (SELECT pid FROM locks WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'))`, x.current.XID, onlyDDL))
		if err != nil || row[0] == "0" {
			return err
		} else if pause := pauses.Limit(n); pause == pauses.Max || !x.host.Sleep(ctx, pause) {
			return errUnconfirmed()
		}
	}
}

// checkValues notices what a new row proves although the catalog has not shown it: that a column has allowed nulls, or has a new
// label, which causes no description in the log.
func (x *stream) checkValues(ctx context.Context, target *relationTarget) error {
	for i, value := range x.message.New {
		t := x.tables[target.index]
		switch c := target.sources[i]; {
		case c == nil:
		case c.NotNull && value.Kind == logicalrep.ValueNull:
			t.numbered(c.Number).NotNull, x.migrating = false, true
			x.remember(t)
		case c.Labels != nil && value.Data != nil && target.checked != x.current && !c.hasLabels(string(value.Data)):
			target.checked = x.current
			if err := x.check(ctx, []int{target.index}); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasLabels reports whether a value, or each element of an array, is known to be a label.
func (c *remoteColumn) hasLabels(value string) bool {
	known := func(text string) bool {
		return slices.ContainsFunc(c.Labels, func(label string) bool { _, name, _ := strings.Cut(label, " "); return name == text })
	}
	return known(value) || strings.HasPrefix(value, "{") && !slices.ContainsFunc(strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(`{},"`, r) }),
		func(element string) bool { return element != "NULL" && !known(element) })
}
