package fragment

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// queryShippable reports whether a query can be sent to other nodes for execution, because it returns the same rows on
// any node and for any role.
func queryShippable(q *logical.Query) bool {
	// The rows that LIMIT or DISTINCT ON keep, and the numbering by a window, may depend on the plan.
	ok := len(q.CTEs)+len(q.Locks)+len(q.On)+len(q.Windows) == 0 && q.Limit == nil && q.Offset == nil
	for _, t := range q.Targets {
		ok = ok && ShippableType(t.Expr.Type())
	}
	for _, f := range q.From {
		ok = ok && itemShippable(f)
	}
	logical.Expressions(q, func(e expr.Expr) { ok = ok && exprShippable(e) },
		func(sub *logical.Query) { ok = ok && queryShippable(sub) })
	return ok
}

func exprShippable(e expr.Expr) bool {
	return expr.Every(e, nodeShippable)
}

// ShippableType reports whether the in-memory values of a type mean the same on every node.
func ShippableType(t *types.Type) bool {
	if t = t.Root(); t.IsArray() {
		t = t.Elem.Root()
	}
	return t.Kind != types.Pseudo && t.Kind != types.Composite
}

func itemShippable(item logical.FromItem) bool {
	switch f := item.(type) {
	case *logical.TableRef:
		r := f.Relation
		return r.OID >= desc.FirstUser && r.HasRows() && r.Persistence != desc.Temp && !r.Secured && f.Sample == nil &&
			(len(r.Children) == 0 || r.Partition != nil && r.Leaving == 0) && // a plain child may be temporary
			(r.Kind != desc.MatView || !r.View.Empty)
	case *logical.SubqueryRef:
		// Reject a materialized view that was expanded to its query: the receiving node would see only the view's name,
		// and read its stored rows instead.
		return f.Row == nil && !f.Barrier &&
			(f.View == nil || f.View.OID >= desc.FirstUser && f.View.Kind != desc.MatView)
	case *logical.Join:
		return itemShippable(f.Left) && itemShippable(f.Right)
	case *logical.ValuesRef:
		return true
	}
	return false
}

func nodeShippable(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.Subquery:
		return e.Kind != expr.ArrayOf && queryShippable(e.Query.(*logical.Query))
	case *expr.Aggregate: // in a subquery: the result must not depend on the order of rows
		if e.Func.OID >= function.OIDSumState && e.Func.OID <= function.OIDRegressionState {
			return true
		}
		float := e.T.Phys == types.Float32 || e.T.Phys == types.Float64
		return e.Func.OID < desc.FirstUser && slices.Contains([]string{"count", "min", "max", "bool_and", "bool_or",
			"every", "sum", "avg"}, e.Func.Name) &&
			(!float || e.Func.Name == "min" || e.Func.Name == "max")
	case *expr.Cast:
		return e.Method == expr.Relabel || e.Method == expr.Widen
	case *expr.Param:
		return ShippableType(e.T)
	case *expr.XML, *expr.JSON, *expr.CurrentOf:
		return false
	}
	return !expr.NodeCalls(e, func(f *function.Func) bool { return !functionShippable(f) })
}

// timeTypes are the types whose stable functions depend only on the time zone, the date style and the transaction time,
// all of which are sent with a fragment.
var timeTypes = []types.OID{types.OIDTimestamptz, types.OIDTimestamp, types.OIDDate}

func functionShippable(f *function.Func) bool {
	if f.OID >= desc.FirstUser || f.Volatility == function.Volatile {
		return false
	}
	return f.Volatility == function.Immutable || f.Name == "now" || len(f.Args) > 0 && f.Name != "to_char" &&
		slices.ContainsFunc(f.Args, func(t *types.Type) bool { return slices.Contains(timeTypes, t.OID) })
}

// HasForeignChildren reports whether a statement reads a table with a foreign partition or child. Such a statement is
// not distributed, since a wrapper may return different rows on another node.
func HasForeignChildren(snapshot catalog.Snapshot, q *logical.Query) bool {
	foreign := func(r *desc.Relation) bool { return r.Source != nil }
	for _, u := range q.Uses {
		if r := snapshot.Relation(u.Relation); r != nil && len(r.Children) > 0 &&
			slices.ContainsFunc(r.InheritanceTree(snapshot)[1:], foreign) {
			return true
		}
	}
	return false
}
