package load

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
)

// passedKeys are the keys of a JSON file that the transform reads only through a * or a whole row. A record that lacks one has no such
// column in batch, as it would not in a file of its own.
type passedKeys struct {
	names    []string
	wholeRow bool // so a missing key differs from null even if the target has no default
}

func (o *opener) findPassedKeys() (passedKeys, error) {
	text, columns := strings.TrimRight(o.Transform, "; \t\r\n"), o.file.columns
	uses, plain := columnUsesOf(text), rowwise(text)
	keys := passedKeys{wholeRow: uses.wholeRow}
	if uses.natural || !uses.star && !uses.wholeRow {
		return keys, nil
	}
	all, valid, err := o.resultNames(columns)
	for i := 0; i < len(columns) && valid && err == nil; i++ {
		name := columns[i].Name
		if find(o.spec.Types, name) >= 0 || !uses.wholeRow && !slices.Contains(all, name) {
			continue
		}
		passed := plain && !uses.named[name]
		if !passed {
			var rest []string
			rest, passed, err = o.resultNames(slices.Concat(columns[:i], columns[i+1:]))
			passed = passed && (uses.wholeRow || !slices.Contains(rest, name))
		}
		if passed {
			keys.names = append(keys.names, name)
		}
	}
	return keys, err
}

// resultNames returns the columns of the transform, if it is valid for a batch with the given ones.
func (l *Loader) resultNames(columns []format.Column) (names []string, valid bool, err error) {
	err = l.s.Try(func() (err error) {
		_, names, err = l.source(columns)
		return err
	})
	if err != nil && slices.Contains([]pgerr.Code{"42", "22"}, pgerr.Of(err).Code[:2]) {
		return nil, false, nil
	}
	return names, err == nil, err
}

// columnUses says how a query refers to columns.
type columnUses struct {
	star, wholeRow, natural bool
	named                   map[string]bool // the identifiers that may be columns
}

func columnUsesOf(query string) columnUses {
	uses, listed := columnUses{named: map[string]bool{}}, map[*pg.ColumnRef]bool{}
	statements, err := parser.Parse(query)
	if err != nil || len(statements) == 0 { // the load reports it
		return uses
	}
	var relations []string
	parser.Walk(statements[0].Node, func(m proto.Message) bool {
		switch n := m.(type) {
		case *pg.RangeVar:
			relations = append(relations, cmp.Or(n.GetAlias().GetAliasname(), n.Relname))
		case *pg.RangeSubselect:
			relations = append(relations, n.GetAlias().GetAliasname())
		case *pg.ResTarget:
			listed[n.GetVal().GetColumnRef()] = true
		case *pg.ColumnRef:
			if last := n.Fields[len(n.Fields)-1]; last.GetAStar() == nil {
				uses.named[last.GetString_().GetSval()] = true
			} else {
				uses.star, uses.wholeRow = true, uses.wholeRow || !listed[n]
			}
		case *pg.JoinExpr:
			uses.natural = uses.natural || n.IsNatural
			for _, column := range n.UsingClause {
				uses.named[column.GetString_().GetSval()] = true
			}
		}
		return true
	})
	uses.wholeRow = uses.wholeRow || slices.ContainsFunc(relations, func(name string) bool { return uses.named[name] })
	return uses
}
