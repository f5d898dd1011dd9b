package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/internal/setting"
	"datapunk/sql/logical"
	"datapunk/types"
)

// methodFor returns the access method of a new table: the named one, or else default_table_access_method.
func (x tableDDL) methodFor(named types.OID) (types.OID, error) {
	if named != 0 {
		return userMethod(named), nil
	}
	name := setting.DefaultTableAccessMethod.In(x.Env.Settings)
	if m, ok := x.Writer.Snapshot().Find(desc.Lookup{Class: desc.ClassAccessMethod, Name: name}).(*desc.AccessMethod); ok && !m.Index {
		return m.OID, nil
	}
	return 0, nil
}

// userMethod returns the OID of a user-defined access method, and 0 for the built-in heap.
func userMethod(oid types.OID) types.OID {
	if oid < desc.FirstUser {
		return 0
	}
	return oid
}

// setMethod runs SET ACCESS METHOD.
func (x tableDDL) setMethod(table types.OID, a *logical.SetMethod) (err error) {
	method := userMethod(a.Method)
	if x.Writer.Snapshot().Relation(table).Partition != nil {
		// A partitioned table only records the method, as the default for its new partitions.
		method = a.Method
	} else if a.Default {
		if method, err = x.methodFor(0); err != nil {
			return err
		}
	}
	return x.changeRelation(table, func(r *desc.Relation) { r.Method = method })
}
