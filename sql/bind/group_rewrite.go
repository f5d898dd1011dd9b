package bind

import (
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// GroupRewrite rewrites a query that groups by a call of an extension's function. It applies to queries that will run, never to
// those that are stored. newID allocates a column ID.
type GroupRewrite func(o *Options, q *logical.Query, call *expr.Call, newID func() expr.ColumnID) error

var groupRewrites = map[string]GroupRewrite{}

// RegisterGroupRewrite sets the rewrite for the functions in LANGUAGE C with a symbol. It is for init functions.
func RegisterGroupRewrite(symbol string, rewrite GroupRewrite) { groupRewrites[symbol] = rewrite }

func (b *Binder) rewriteGroups(q *query) error {
	for _, e := range q.out.GroupBy {
		if call, ok := e.(*expr.Call); ok && b.Inline && call.Func.Library != "" && groupRewrites[call.Func.Source] != nil {
			return groupRewrites[call.Func.Source](&b.Options, q.out, call, func() expr.ColumnID { return b.newColumn(q) })
		}
	}
	return nil
}
