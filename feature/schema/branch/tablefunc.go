package branch

import (
	"iter"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

const conflictsPrefix = "dolt_conflicts_"

// findTableFunction returns the functions whose columns depend on a table, and dolt_log with a revision.
func findTableFunction(name string) *ext.TableFunction {
	switch table, isConflicts := strings.CutPrefix(name, conflictsPrefix); {
	case name == "dolt_diff":
		return tableFunction(2, 3, openDiff)
	case name == "dolt_log":
		return tableFunction(0, 1, openLog)
	case name == "dolt_preview_merge_conflicts":
		return tableFunction(3, 3, openPreview)
	case isConflicts && table != "resolve":
		return tableFunction(0, 0, func(r *repository, _ []string) (*result, error) { return openConflicts(r, pgformat.QuoteIdent(table)) })
	case name == "dolt_diff_stat", name == "dolt_diff_summary", !strings.HasPrefix(name, "dolt_"):
		return nil
	}
	for prefix, open := range historyTables {
		if table, found := strings.CutPrefix(name, prefix); found {
			return tableFunction(0, 0, func(r *repository, _ []string) (*result, error) {
				return openHistory(r, pgformat.QuoteIdent(table), open)
			})
		}
	}
	return nil
}

func tableFunction(least, most int, open func(*repository, []string) (*result, error)) *ext.TableFunction {
	return &ext.TableFunction{MinArgs: least, MaxArgs: most, Open: func(s ext.Session, args ext.Row) (format.Table, error) {
		words := make([]string, len(args))
		for i, arg := range args {
			var given bool
			if words[i], _, given = ext.TextOf(arg); !given {
				return nil, pgerr.New(pgerr.NullValueNotAllowed, "arguments must not be null")
			}
		}
		r, err := openRepository(s)
		if err != nil {
			return nil, err
		}
		t, err := open(r, words)
		if err != nil {
			r.close()
			return nil, err
		}
		t.r = r
		return t, nil
	}}
}

// result streams the rows of a table function.
type result struct {
	r       *repository
	columns []format.Column
	rows    iter.Seq2[ext.Row, error]
	// equalities are the values that the query compares text columns with, by position.
	equalities map[int]string
}

func (t *result) add(name string, typ *types.Type) {
	t.columns = append(t.columns, format.Column{Name: pgformat.ClipName(name), Type: typ, Mod: -1})
}

// addTable adds the live columns of a table. Types that the session's database may lack become text.
func (t *result) addTable(prefix string, st state, rel *desc.Relation) {
	for _, c := range rel.Columns {
		if c.Dropped {
			continue
		}
		typ := st.catalog.Type(c.Type).BaseType()
		if typ.OID >= desc.FirstUser {
			typ = types.Text
		}
		t.add(prefix+c.Name, typ)
	}
}

func (t *result) Columns() []format.Column {
	for i, name := range format.UniqueNames(format.Names(t.columns)) {
		t.columns[i].Name = name
	}
	return t.columns
}

func (*result) Rows() float64 { return 0 }
func (*result) Parts() int    { return 1 }

func (t *result) Close() error {
	t.r.close()
	return nil
}

func (t *result) Read(_ int, columns []int, conditions []format.Condition) (format.Rows, error) {
	for rel, c := range t.r.read {
		if err := t.r.s.AuditRead(c, []*logical.Need{readOf(c, t.r.s.User().OID, rel)}); err != nil {
			return nil, err
		}
	}
	t.equalities = map[int]string{}
	for _, c := range conditions {
		if c.Op == "=" && t.columns[c.Column].Type == types.Text && !c.Value.Null(0) {
			t.equalities[c.Column] = strings.Clone(c.Value.String(0))
		}
	}
	next, stop := iter.Pull2(t.rows)
	return &resultRows{t.r.s.Env().Format, columns, next, stop}, nil
}

type resultRows struct {
	style   *pgformat.Context
	columns []int
	next    func() (ext.Row, error, bool)
	stop    func()
}

func (r *resultRows) Close() { r.stop() }

func (r *resultRows) Next(out []*vector.Vector, limit int) (int, error) {
	for i := range limit {
		row, err, ok := r.next()
		if err != nil {
			return 0, err
		} else if !ok {
			return i, nil
		}
		for k, c := range r.columns {
			if err, unreadable := row[c].(error); unreadable {
				return 0, err
			} else if err := ext.SetValue(r.style, out[k], i, row[c]); err != nil {
				return 0, err
			}
		}
	}
	return limit, nil
}

// appendCells appends a row of a table or of one of its partitions in the columns of that table.
func appendCells(out ext.Row, table *desc.Relation, positions []int, cells row) ext.Row {
	for i, c := range table.Columns {
		if c.Dropped {
			continue
		} else if cells == nil || !cells.at(positions[i]).valid {
			out = append(out, nil)
		} else {
			out = append(out, cells[positions[i]].text)
		}
	}
	return out
}

func openLog(r *repository, args []string) (*result, error) {
	rows, err := r.log(append(args, "WORKING")[0])
	t := &result{rows: func(yield func(ext.Row, error) bool) {
		for i := 0; i < len(rows) && yield(rows[i], nil); i++ {
		}
	}}
	for _, c := range logColumns {
		t.add(c.Name, c.Type)
	}
	return t, err
}

func openDiff(r *repository, args []string) (*result, error) {
	if len(args) == 2 {
		args = []string{args[0], "", args[1]}
	}
	from, to, err := r.openPair(args[0], args[1])
	if err != nil {
		return nil, err
	}
	root, err := r.namedPair(from, to, args[2])
	if err == nil {
		err = r.checkReadPair(from, to, root)
	}
	if err != nil {
		return nil, err
	}
	net, err := r.shownChanges(from, to)
	if err != nil {
		return nil, err
	}
	t, shown, states := &result{}, [2]*desc.Relation{root.to, root.from}, [2]state{to, from}
	for i, prefix := range []string{"to_", "from_"} {
		typed := states[i]
		if shown[i] == nil {
			shown[i], typed = shown[1-i], states[1-i]
		}
		t.addTable(prefix, typed, shown[i])
		t.add(prefix+"commit", types.Text)
		t.add(prefix+"commit_date", types.Timestamptz)
	}
	t.add("diff_type", types.Text)
	t.rows = func(yield func(ext.Row, error) bool) {
		for _, p := range append(pairPartitions(from, to, root), root) {
			rows, err := r.openRows(from, to, p)
			if err != nil {
				yield(nil, err)
				return
			} else if rows == nil {
				continue
			}
			positions := [2][]int{matchColumns(shown[0], p.to), matchColumns(shown[1], p.from)}
			for c, err := range net(rows) {
				var out ext.Row
				for i, cells := range [2]row{c.new, c.old} {
					out = append(appendCells(out, shown[i], positions[i], cells), states[i].text, states[i].date())
				}
				if !yield(append(out, diffType(c.old, c.new)), err) || err != nil {
					return
				}
			}
		}
	}
	return t, nil
}

// date returns the time of a commit or a moment, and nil for a current state.
func (rev revision) date() any {
	if rev.commit != nil {
		return rev.commit.Time
	}
	return rev.moment
}
