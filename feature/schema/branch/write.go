package branch

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// tableWriter applies the edits of a table by DELETE, UPDATE and INSERT, which check its constraints and maintain its indexes.
// Each statement computes the edits again, from views that do not see its writes.
type tableWriter struct {
	*tableMerge
	r      *repository
	choice side
	target *desc.Relation // ours after the DDL
	name   string
	// columns are those to write, and keys those that identify our rows. Without keys, rows go by ctid.
	columns, keys []targetColumn
	// reinserts turns updates into a deletion and an insertion.
	reinserts bool
	numbers   renumbering
}

// targetColumn is a column of the target, with its positions in ours before the DDL and in theirs, or -1.
type targetColumn struct {
	*desc.Column
	typ          *types.Type
	ours, theirs int
}

// newTableWriter returns nil if there is nothing to write.
func (m *merge) newTableWriter(t *tableMerge) (*tableWriter, error) {
	now := m.r.x.Writer.Snapshot()
	w := &tableWriter{tableMerge: t, r: m.r, choice: m.resolved[t.name]}
	if t.ours != nil {
		w.target = now.Relation(t.ours.Desc.OID)
	}
	if w.target == nil { // the DDL has created it, perhaps in place of ours
		if w.target = counterpart(t.theirs.Desc, m.theirs.catalog, now); w.target == nil {
			return nil, errState("cannot merge table %s before the rows that its definition depends on", t.name)
		}
		if t.ours != nil {
			if changed, err := m.r.newPair(t.base, t.ours).differs(); changed || err != nil {
				return nil, cmp.Or[error](err, errState("cannot merge because one side has recreated table %s, whose rows the other has changed", t.name))
			}
		}
		t.base, t.ours, t.replaces, t.changes = nil, nil, false, m.r.newPair(nil, t.theirs)
	}
	w.name = ext.QualifiedName(now, w.target)
	if err := w.mapColumns(); err != nil {
		return nil, err
	}
	for _, err := range t.edits() {
		if err == nil {
			err = w.renumber()
		}
		return w, err
	}
	return nil, nil
}

func (w *tableWriter) mapColumns() error {
	now := w.r.x.Writer.Snapshot()
	target, err := w.r.openTable(state{catalog: now}, w.target)
	if err != nil {
		return err
	}
	var all []targetColumn
	covered := map[int]bool{}
	for i := range w.target.Columns {
		c := targetColumn{Column: &w.target.Columns[i], typ: target.Types[i].BaseType(), ours: -1, theirs: -1}
		if w.ours != nil && i < len(w.ours.Desc.Columns) {
			if c.ours, c.theirs = i, w.theirsOfOurs[i]; c.Dropped && c.theirs >= 0 && !w.theirs.Desc.Columns[c.theirs].Generated {
				return errState("cannot merge table %s: column \"%s\" would lose its values", w.tableMerge.name, w.ours.Desc.Columns[i].Name)
			}
		} else if number, found := w.theirs.Desc.Column(c.Name); found != nil && !c.Dropped {
			// The rows that theirs has not written since it added the column need no edit if ours reads the same value there.
			c.theirs = int(number) - 1
			w.changes.whole = w.changes.whole || w.changes.source[c.theirs] >= 0 || c.Default != "" && !c.HasMissing || c.Identity != 0 ||
				target.missing(i) != w.theirs.missing(c.theirs)
		}
		if all, covered[c.theirs] = append(all, c), covered[c.theirs] || !c.Dropped; !c.Dropped && !c.Generated && (c.ours >= 0 || c.theirs >= 0) {
			w.columns = append(w.columns, c)
		}
	}
	for _, number := range w.theirs.numbers {
		if i := int(number) - 1; !covered[i] && w.changes.source[i] < 0 {
			return errState("cannot merge table %s: column \"%s\" could not be added to its rows", w.tableMerge.name, w.theirs.Desc.Columns[i].Name)
		}
	}
	for i := 0; w.ours != nil && i < len(w.ours.Key); i++ {
		w.keys = append(w.keys, all[w.ours.Key[i].Number-1])
	}
	return nil
}

// action is what happens to a row.
type action uint8

const (
	keepRow action = iota
	deleteRow
	updateRow
	insertRow
)

// takes reports whether a column of a row that both sides have gets their value.
func (w *tableWriter) takes(e *edit, c targetColumn) bool {
	switch {
	case c.theirs < 0:
		return false
	case c.ours < 0:
		return true
	case e.ours[c.ours] == e.theirs[c.theirs]:
		return false
	case e.base == nil || e.conflict && len(w.keys) == 0:
		return w.choice == theirSide
	}
	return e.theirs[c.theirs] != w.original(e.base, c.theirs) && (!w.ourChange(e, c.ours) || w.choice == theirSide)
}

func (w *tableWriter) actionOf(e *edit) action {
	overruled := e.conflict && w.choice != theirSide
	switch {
	case e.ours != nil && e.theirs != nil:
		if slices.ContainsFunc(w.columns, func(c targetColumn) bool { return w.takes(e, c) }) {
			return updateRow
		}
	case overruled:
	case e.ours != nil:
		return deleteRow
	case e.theirs != nil && (e.base == nil || e.conflict):
		return insertRow
	}
	return keepRow
}

func (w *tableWriter) write() error {
	if w.excluded != nil { // reinserting a row would cascade to its credentials
		return w.run()
	}
	w.reinserts = slices.ContainsFunc(w.columns, func(c targetColumn) bool {
		return c.Identity == 'a' && !slices.ContainsFunc(w.keys, func(k targetColumn) bool { return k.Column == c.Column })
	})
	if !w.reinserts {
		// An UPDATE checks unique constraints row by row, which fails where rows have exchanged values.
		err := w.r.s.Try(w.run)
		if !pgerr.Is(err, pgerr.UniqueViolation) && !pgerr.Is(err, pgerr.ExclusionViolation) {
			return err
		}
		w.reinserts = true
	}
	return w.run()
}

func (w *tableWriter) run() error {
	if w.ours != nil {
		if err := w.delete(); err != nil {
			return err
		}
		if err := w.update(); err != nil {
			return err
		}
	}
	inherited := slices.DeleteFunc(slices.Clone(w.columns), func(c targetColumn) bool { return c.theirs < 0 }) // the others get their defaults
	if err := w.insert(insertRow, inherited); err != nil || !w.reinserts {
		return err
	}
	return w.insert(updateRow, w.columns)
}

// input is the relation that a statement reads its rows from.
type input struct {
	fields []types.Field
	values []func(*edit) cell
}

// add adds a column, and returns its name.
func (in *input) add(typ *types.Type, value func(*edit) cell) string {
	name := fmt.Sprint("c", len(in.fields))
	in.fields, in.values = append(in.fields, types.Field{Name: name, Type: typ, Mod: -1}), append(in.values, value)
	return "edits." + name
}

// identify adds the columns that identify our row, and returns the join condition.
func (w *tableWriter) identify(in *input) string {
	if len(w.keys) == 0 || slices.ContainsFunc(w.keys, func(c targetColumn) bool { return c.Dropped }) {
		return "target.ctid = " + in.add(types.BuiltinNamed("tid"), func(e *edit) cell {
			ctid := table.CTID(w.numbers.of(e.number))
			return cell{fmt.Sprintf("(%d,%d)", ctid>>16, ctid&0xffff), true}
		})
	}
	var conditions []string
	for _, c := range w.keys {
		name := in.add(c.typ, func(e *edit) cell { return e.ours[c.ours] })
		conditions = append(conditions, fmt.Sprintf("target.%s OPERATOR(%s.=) %s", ext.QuoteName(c.Name), w.equalitySchema(c.typ), name))
	}
	return strings.Join(conditions, " AND ")
}

// equalitySchema returns the schema of a type's = operator. Extensions define it beside their base types.
func (w *tableWriter) equalitySchema(typ *types.Type) string {
	if c := w.r.x.Writer.Snapshot(); typ.OID >= desc.FirstUser && typ.Kind == types.Base && !typ.IsArray() {
		return ext.QuoteName(c.Schema(typ.Schema).Name)
	}
	return "pg_catalog"
}

func (w *tableWriter) delete() error {
	if w.replaces {
		_, err := w.r.s.Run(ext.Query{SQL: "DELETE FROM ONLY " + w.name})
		return err
	}
	var in input
	sql := fmt.Sprintf("DELETE FROM ONLY %s target USING edits WHERE %s", w.name, w.identify(&in))
	return w.execute(sql, &in, func(a action) bool { return a == deleteRow || a == updateRow && w.reinserts })
}

func (w *tableWriter) update() error {
	var in input
	var assignments []string
	for _, c := range w.columns {
		if c.theirs < 0 || c.Identity == 'a' {
			continue
		}
		takes := in.add(types.BoolType, func(e *edit) cell { return cell{fmt.Sprint(w.takes(e, c)), true} })
		value := in.add(c.typ, func(e *edit) cell {
			if !w.takes(e, c) {
				return cell{}
			}
			return e.theirs[c.theirs]
		})
		assignments = append(assignments, fmt.Sprintf("%s = CASE WHEN %s THEN %s ELSE target.%[1]s END", ext.QuoteName(c.Name), takes, value))
	}
	if w.reinserts || len(assignments) == 0 {
		return nil
	}
	sql := fmt.Sprintf("UPDATE ONLY %s target SET %s FROM edits WHERE %s", w.name, strings.Join(assignments, ", "), w.identify(&in))
	return w.execute(sql, &in, func(a action) bool { return a == updateRow })
}

func (w *tableWriter) insert(of action, columns []targetColumn) error {
	var in input
	var names, values []string
	for _, c := range columns {
		names, values = append(names, ext.QuoteName(c.Name)), append(values, in.add(c.typ, func(e *edit) cell {
			if of == insertRow || w.takes(e, c) {
				return e.theirs[c.theirs]
			}
			return e.ours.at(c.ours)
		}))
	}
	sql := fmt.Sprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM edits", w.name, strings.Join(names, ", "), strings.Join(values, ", "))
	if len(columns) == 0 {
		in.add(types.BoolType, func(*edit) cell { return cell{} })
		sql = fmt.Sprintf("INSERT INTO %s SELECT FROM edits", w.name)
	}
	return w.execute(sql, &in, func(a action) bool { return a == of })
}

// execute runs a statement on the edits with some actions. Each has to affect one row.
func (w *tableWriter) execute(sql string, in *input, selected func(action) bool) error {
	var scans []*editRows
	defer func() {
		for _, scan := range scans {
			scan.stop()
		}
	}()
	affected, err := w.r.s.Run(ext.Query{SQL: sql, Input: &ext.Input{Name: "edits", Columns: in.fields, Scan: func() function.Rows {
		scan := &editRows{w: w, in: in, selected: selected}
		scan.next, scan.stop = iter.Pull2(w.edits())
		scans = append(scans, scan)
		return scan
	}}})
	if err == nil && len(scans) > 0 && affected != scans[0].count {
		return pgerr.Newf(pgerr.TRSerializationFailure, "could not merge table %s: %d of %d rows were found", w.tableMerge.name, affected, scans[0].count).
			WithHint("Merge in a READ COMMITTED transaction.")
	}
	return err
}

// editRows implements function.Rows.
type editRows struct {
	w        *tableWriter
	in       *input
	selected func(action) bool
	next     func() (edit, error, bool)
	stop     func()
	count    int64
}

// batchBytes bounds the values of one batch of edits.
const batchBytes = 4 << 20

func (s *editRows) Next(out []*vector.Vector, limit int) (n int, err error) {
	for size := 0; n < limit && size < batchBytes; {
		e, err, ok := s.next()
		if err != nil {
			return 0, err
		} else if !ok {
			break
		} else if !s.selected(s.w.actionOf(&e)) {
			continue
		}
		for k, value := range s.in.values {
			c := value(&e)
			if size += len(c.text); !c.valid {
				out[k].SetNull(n)
			} else if err := format.ParseText(s.w.r.s.Env().Format, out[k].Type, -1, c.text, out[k], n); err != nil {
				return 0, err
			}
		}
		n, s.count = n+1, s.count+1
	}
	return n, nil
}
