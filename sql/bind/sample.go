package bind

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// tableSample binds t TABLESAMPLE method (percent) REPEATABLE (seed).
func (b *Binder) tableSample(s *scope, n *pg.RangeTableSample) (logical.FromItem, error) {
	item, err := b.fromItem(s, n.Relation)
	if err != nil {
		return nil, err
	}
	t, ok := b.beneathMasks(item).(*logical.TableRef)
	if ok && t.Relation.OID < desc.FirstUser {
		return nil, pgerr.Unsupported("TABLESAMPLE of system catalogs")
	}
	if !ok || t.Relation.Source != nil {
		at := int32(-1)
		if r := n.Relation.GetRangeVar(); r != nil {
			at = r.Location
		}
		err := b.Errorf(at, pgerr.FeatureNotSupported, "TABLESAMPLE clause can only be applied to tables and materialized views")
		if ref, ok := item.(*logical.SubqueryRef); ok && ref.View != nil && ref.View.RealTime() {
			err = err.WithDetail("\"%s\" is a real-time aggregate, which is read like a view.", ref.View.Name).WithHint("Use FROM ONLY to sample its stored buckets.")
		}
		return nil, err
	}
	method := strings.Join(Names(n.Method), ".")
	if t.Sample, err = b.sampleMethod(n); err != nil {
		return nil, err
	}
	if len(n.Args) != 1 {
		return nil, b.Errorf(n.Location, pgerr.InvalidTablesampleArgument, "tablesample method %s requires 1 argument, not %d", method, len(n.Args))
	}
	around := b.lateralScope(s, false)
	value := func(node *pg.Node, want *types.Type, what string) (expr.Expr, error) {
		saved := s.q.clause
		s.q.clause = inFunctionFrom
		e, err := b.expr(around, node)
		s.q.clause = saved
		if err != nil {
			return nil, err
		}
		if b.needs.masked[item] != nil && readsRows(e) {
			return nil, pgerr.Unsupported("TABLESAMPLE of a masked table with a column or subquery as argument")
		}
		return b.specific(e, want, what, Location(node))
	}
	size := types.Float4
	if t.Sample.Method != nil {
		size = types.Int8
	}
	if t.Sample.Size, err = value(n.Args[0], size, "TABLESAMPLE"); err != nil || n.Repeatable == nil {
		return item, err
	}
	if t.Sample.Method != nil {
		return nil, b.Errorf(n.Location, pgerr.FeatureNotSupported, "tablesample method %s does not support REPEATABLE", method)
	}
	t.Sample.Seed, err = value(n.Repeatable, types.Float8, "REPEATABLE")
	return item, err
}

// sampleMethod finds one of the two built-in sampling methods, or an extension's.
func (b *Binder) sampleMethod(n *pg.RangeTableSample) (*logical.Sample, error) {
	parts := Names(n.Method)
	name := parts[len(parts)-1]
	if name == "system" || name == "bernoulli" {
		return &logical.Sample{System: name == "system"}, nil
	}
	var f *function.Func
	if oid, ok := token.Call.Read(name); ok && b.stored {
		f = b.Functions.Func(oid)
	} else {
		f, _ = b.LookupExactFunction(parts, []*types.Type{types.Internal}) // it needs no EXECUTE privilege
	}
	switch {
	case f == nil:
		return nil, b.Errorf(n.Location, pgerr.UndefinedObject, "tablesample method %s does not exist", strings.Join(parts, "."))
	case f.Impl == nil || f.Impl.Sample == nil:
		return nil, b.Errorf(n.Location, pgerr.WrongObjectType, "function %s must return type %s", strings.Join(parts, "."), "tsm_handler")
	}
	return &logical.Sample{Method: f}, nil
}

func readsRows(e expr.Expr) bool {
	columns := map[expr.ColumnID]bool{}
	expr.Columns(e, columns)
	return len(columns) > 0 || expr.HasSubquery(e)
}
