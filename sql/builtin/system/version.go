package system

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/collate/libc"
	"datapunk/types/vector"
)

// versions adds the functions that return a collation's actual version: the one in the catalog or, for a user-defined
// collation, that of the built-in one that implements it.
func versions(t function.Table) {
	of := func(what, sql string) function.Impl {
		return maybe(func(c *function.Call, args []*vector.Vector, i int) (version string, ok bool, err error) {
			found := false
			err = c.Env.Runner.Query(sql, []*vector.Vector{oidParam(oid(args[0], i))}, func(row []*vector.Vector, k int) error {
				if found = true; !row[0].Null(k) {
					version, ok = row[0].String(k), true
				}
				return nil
			})
			if err == nil && !found {
				err = pgerr.Newf(pgerr.UndefinedObject, "%s with OID %d does not exist", what, oid(args[0], i))
			}
			return version, ok, err
		})
	}
	t["pg_collation_actual_version"] = of("collation", `SELECT CASE WHEN collprovider = 'b' THEN '`+collate.BuiltinVersion+`'
		WHEN collprovider = 'd' THEN (SELECT datcollversion FROM pg_catalog.pg_database WHERE datname = pg_catalog.current_database())
		WHEN collprovider = 'c' AND collcollate::text !~ '^(C|POSIX)($|[.])' THEN '`+libc.Version+`'
		WHEN collprovider = 'i' THEN
		(SELECT collversion FROM pg_catalog.pg_collation WHERE collname = 'und-x-icu' AND collnamespace = 11) END FROM pg_catalog.pg_collation WHERE oid = $1`)
	t["pg_import_system_collations"] = function.Map1C(importCollations)
	t["pg_database_collation_actual_version"] = of("database", "SELECT datcollversion FROM pg_catalog.pg_database WHERE oid = $1")
}

// importCollations finds nothing new for pg_catalog, which has all locales that there are.
func importCollations(c *function.Call, schema int64) (int32, error) {
	_, super, err := lookup(c, "SELECT 1::int8 FROM pg_catalog.pg_roles WHERE rolsuper AND oid = $1", oidParam(c.Env.Names.CurrentUserOID()))
	switch _, there := c.Env.Names.SchemaName(types.OID(schema)); {
	case err != nil:
		return 0, err
	case !super:
		return 0, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to import system collations")
	case !there:
		return 0, pgerr.Newf(pgerr.UndefinedSchema, "schema with OID %d does not exist", schema)
	case types.OID(schema) != types.PgCatalog:
		return 0, pgerr.Unsupported("importing collations into another schema than pg_catalog")
	}
	return 0, nil
}
