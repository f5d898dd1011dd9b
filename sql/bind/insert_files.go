package bind

import (
	"errors"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// hiveKeys tracks the columns that file functions take from key=value folders without being asked to.
type hiveKeys struct {
	names []string
	check bool // insertSelect may return errMisplacedKeys
	omit  bool
}

// add records the last n columns of a call, or removes them.
func (h *hiveKeys) add(x *expr.FileRows, n int) {
	stored := len(x.Columns) - n
	if h.omit {
		x.Columns = x.Columns[:stored]
	}
	for _, c := range x.Columns[stored:] {
		h.names = append(h.names, c.Name)
	}
}

var errMisplacedKeys = errors.New("partition keys do not match the target columns")

// insertStmt binds INSERT.
//
// INSERT assigns by position, so the Hive partition keys that * adds could overflow the table or fill unrelated columns. Unless they
// meet columns of their own names, or the statement refers to them, it is bound again without them.
func (b *Binder) insertStmt(n *pg.InsertStmt, parent *scope) (*logical.Query, error) {
	defer func(outer hiveKeys) { b.hive = outer }(b.hive)
	b.hive = hiveKeys{check: true}
	q, err := b.bindInsert(n, parent)
	if !errors.Is(err, errMisplacedKeys) {
		return q, err
	}
	b.hive.check, b.hive.omit = false, true
	if q, err = b.bindInsert(n, parent); err != nil { // it may need the keys
		b.hive.omit = false
		return b.bindInsert(n, parent)
	}
	b.Files.Notice(pgerr.Newf(pgerr.SuccessfulCompletion, "Hive partition keys are not inserted: %s", strings.Join(b.hive.names, ", ")).
		WithHint("Name them in the select list to insert them, or use hive_partitioning => false."))
	return q, nil
}

// insertSelect binds the query of an INSERT into some columns, of which listed are named in the statement.
func (b *Binder) insertSelect(sel *pg.SelectStmt, s *scope, rel *desc.Relation, columns []int16, listed int) (*logical.Query, error) {
	q, err := b.selectStmt(sel, s)
	if err != nil || !b.hive.check || b.hive.names == nil || !selectsStar(sel) || listed == len(VisibleTargets(q)) {
		return q, err
	}
	for i, t := range VisibleTargets(q) {
		if slices.Contains(b.hive.names, t.Name) && (i >= len(columns) || !strings.EqualFold(rel.Columns[columns[i]-1].Name, t.Name)) {
			return nil, errMisplacedKeys
		}
	}
	return q, nil
}

// selectsStar reports whether the select list of a query, or of the first branch of a set operation, has a *.
func selectsStar(sel *pg.SelectStmt) bool {
	for sel.Larg != nil {
		sel = sel.Larg
	}
	return slices.ContainsFunc(sel.TargetList, func(t *pg.Node) bool {
		fields := t.GetResTarget().GetVal().GetColumnRef().GetFields()
		return len(fields) > 0 && fields[len(fields)-1].GetAStar() != nil
	})
}
