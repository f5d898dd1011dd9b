package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// wrapper returns the foreign-data wrapper of a server.
func (x objectDDL) wrapper(server types.OID) *desc.ForeignWrapper {
	_, w := catalog.WrapperOf(x.Writer.Snapshot(), server)
	return w
}

// validateOptions calls the validator of a wrapper, if it has one, on the options of an object of the given class.
func (x objectDDL) validateOptions(w *desc.ForeignWrapper, class types.OID, options []string) error {
	if w.Validator == 0 {
		return nil
	}
	fn := x.Env.Functions.Func(w.Validator)
	call := &expr.Call{Typing: expr.Of(fn.Return), Func: fn, Args: []expr.Expr{
		expr.NewConst(types.TextArray, array.OfTexts(options)), expr.NewConst(types.Oid, int64(class))}}
	e, err := eval.Compile(call, nil, &eval.Env{Env: x.Env})
	if err != nil {
		return err
	}
	_, err = e.Run(&vector.Batch{N: 1}, []int32{0})
	return err
}

// validateObjectOptions validates the options of a foreign-data wrapper or server, and ignores other objects.
func (x objectDDL) validateObjectOptions(o desc.PlainObject) error {
	switch o := o.(type) {
	case *desc.ForeignWrapper:
		return x.validateOptions(o, desc.ClassForeignWrapper, o.Options)
	case *desc.ForeignServer:
		return x.validateOptions(x.Writer.Snapshot().Get(desc.ClassForeignWrapper, o.Wrapper).(*desc.ForeignWrapper), desc.ClassForeignServer, o.Options)
	}
	return nil
}

// checkForeignTable validates the parent and the options of a new foreign table.
func (x objectDDL) checkForeignTable(u *logical.CreateTable) error {
	if u.Bound != nil && x.hasUniqueIndex(u.Parents[0]) {
		return pgerr.Newf(pgerr.WrongObjectType, "cannot create foreign partition of partitioned table \"%s\"", u.Parents[0].Name).
			WithDetail("Table \"%s\" contains indexes that are unique.", u.Parents[0].Name)
	}
	w := x.wrapper(u.Source.Server)
	for i := range u.Columns {
		if c := &u.Columns[i]; c.ForWrapper != nil {
			if err := x.validateOptions(w, desc.ClassAttribute, c.ForWrapper); err != nil {
				return err
			}
		}
	}
	return x.validateOptions(w, desc.ClassForeignTable, u.Source.Options)
}

// hasUniqueIndex reports whether a table has a unique index, which a foreign partition could not enforce.
func (x objectDDL) hasUniqueIndex(r *desc.Relation) bool {
	return slices.ContainsFunc(r.Indexes, func(oid types.OID) bool { return x.Writer.Snapshot().Relation(oid).Index.Unique })
}

// foreignTruncations are the foreign tables of a TRUNCATE, by server.
type foreignTruncations []*foreignTruncation

type foreignTruncation struct {
	wrapper fdw.Truncater
	tables  []*fdw.Table
}

// add adds a relation if it is a foreign table.
func (list *foreignTruncations) add(s catalog.Snapshot, r *desc.Relation) error {
	if r.Source == nil {
		return nil
	}
	w, t, err := fdw.Open(s, r)
	truncater, ok := w.(fdw.Truncater)
	if !ok {
		return cmp.Or(err, catalog.Unwritable(s, r, "truncate"))
	}
	for _, f := range *list {
		if f.tables[0].Server.OID == t.Server.OID {
			f.tables = append(f.tables, t)
			return nil
		}
	}
	*list = append(*list, &foreignTruncation{truncater, []*fdw.Table{t}})
	return nil
}
