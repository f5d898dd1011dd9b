package bind

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
)

// StoreParameterDefault binds a default to stored form.
func (b *Binder) StoreParameterDefault(t *types.Type, node *pg.Node) (string, error) {
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}, clause: inDefault}
	e, err := b.expr(&scope{q: q, noOuter: true}, node)
	if err != nil {
		return "", err
	}
	if expr.HasSubquery(e) {
		return "", b.Errorf(Location(node), pgerr.FeatureNotSupported, "cannot use subquery in DEFAULT expression")
	}
	if e, err = b.Coerce(e, t, -1, types.Assignment, Location(node)); err != nil {
		return "", err
	}
	return deparse.Stored(e, func(expr.ColumnID) (int16, bool) { return 0, false })
}

// StoreFunctionBody binds RETURN or BEGIN ATOMIC … END, whose names are looked up now.
func (b *Binder) StoreFunctionBody(f *desc.Function, node *pg.Node) error {
	if f.Language != routine.SQL {
		return pgerr.New(pgerr.InvalidFunctionDefinition, "inline SQL function body only valid for language SQL")
	}
	r, ok := b.RoutineOf(routine.Func(b.Functions, f, b.Catalog))
	if !ok {
		return pgerr.New(pgerr.InvalidFunctionDefinition, "SQL function with unquoted function body cannot have polymorphic arguments")
	}
	var list []*pg.Node
	if ret := node.GetReturnStmt(); ret != nil {
		f.Expression, list = true, []*pg.Node{node}
	} else {
		for _, statements := range node.GetList().GetItems() {
			list = append(list, statements.GetList().GetItems()...)
		}
	}
	f.Body = []string{}
	for i, n := range list {
		inner := New(b.sql, b.Options)
		inner.defining = true
		each := *r
		each.Last = i == len(list)-1
		inner.Routine, inner.params = &each, append([]*types.Type(nil), r.Args...)
		if ret := n.GetReturnStmt(); ret != nil {
			if !each.Last {
				return pgerr.Unsupported("RETURN before the last statement of BEGIN ATOMIC")
			}
			target := &pg.Node{Node: &pg.Node_ResTarget{ResTarget: &pg.ResTarget{Val: ret.Returnval, Location: -1}}}
			n, f.Returns = &pg.Node{Node: &pg.Node_SelectStmt{SelectStmt: &pg.SelectStmt{TargetList: []*pg.Node{target}}}}, !f.Expression
		}
		switch n.Node.(type) {
		case *pg.Node_SelectStmt, *pg.Node_InsertStmt, *pg.Node_UpdateStmt, *pg.Node_DeleteStmt, *pg.Node_MergeStmt:
		default:
			return pgerr.Newf(pgerr.FeatureNotSupported, "%s is not yet supported in unquoted SQL function body", StatementName(n))
		}
		q, err := inner.QueryAsWritten(n)
		if err != nil {
			return err
		}
		b.useAll(inner.useList)
		text, needs, err := b.StoreQuery(q)
		if err != nil {
			return err
		}
		f.Body = append(f.Body, text)
		f.Depends = sliceutil.AppendUnique(f.Depends, needs...)
	}
	return nil
}

// StatementName names an unsupported statement by its parse node.
func StatementName(node *pg.Node) string {
	name := ""
	node.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		name = string(f.Name())
		return false
	})
	return strings.ToUpper(strings.ReplaceAll(strings.TrimSuffix(name, "_stmt"), "_", " "))
}
