package system

import (
	"cmp"
	"fmt"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// latest implements currtid2, by which ODBC finds a row that was updated after it read the ctid. Here rows keep their ctid, so
// it returns its argument if that is within the table.
func latest(c *function.Call, args []*vector.Vector, i int) (int64, bool, error) {
	relation, err := register("regclass")(c, args[0].String(i))
	if err != nil {
		return 0, false, err
	}
	tid := loop.At[int64](args[1], i)
	return tid, true, present(c, relation, tid)
}

// present returns an error if a ctid is not valid for a relation.
func present(c *function.Call, relation types.OID, tid int64) error {
	var kind, name, schema string
	err := c.Env.Runner.Query("SELECT relkind::text, relname::text, nspname::text FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace WHERE c.oid = $1",
		[]*vector.Vector{oidParam(relation)}, func(row []*vector.Vector, k int) error {
			kind, name, schema = string(row[0].Bytes(k)), string(row[1].Bytes(k)), string(row[2].Bytes(k))
			return nil
		})
	if err != nil {
		return err
	}
	switch kind {
	case "i", "I":
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is an index", name)
	case "c":
		return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is a composite type", name)
	}
	if has, _, err := c.Env.Names.Has(c.Env.Names.CurrentUserOID(), "table", relation, 0, "SELECT"); err != nil {
		return err
	} else if !has {
		what := cmp.Or(map[string]string{"v": "view", "m": "materialized view", "S": "sequence"}[kind], "table")
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for %s %s", what, name)
	}
	switch kind {
	case "v":
		of, err := shownRows(c, relation)
		if err != nil {
			return err
		}
		return present(c, of, tid)
	case "r", "m", "S":
	default:
		return pgerr.Newf(pgerr.InternalError, "cannot look at latest visible tid for relation \"%s.%s\"", schema, name)
	}
	found := false
	if tid&0xffff > 0 {
		from := "ONLY " + format.QuoteIdent(schema) + "." + format.QuoteIdent(name)
		if kind == "S" {
			found = tid>>16 == 0
		} else if err := c.Env.Runner.Query(fmt.Sprintf("SELECT 1 FROM %s WHERE ctid >= '(%d,0)' LIMIT 1", from, uint64(tid)>>16), nil, func([]*vector.Vector, int) error {
			found = true
			return nil
		}); err != nil {
			return err
		}
	}
	if !found {
		return pgerr.Newf(pgerr.InvalidParameterValue, "tid (%d, %d) is not valid for relation \"%s\"", uint64(tid)>>16, tid&0xffff, name)
	}
	return nil
}

// shownRows returns the single table whose rows a view shows with their ctid.
func shownRows(c *function.Call, view types.OID) (types.OID, error) {
	refuse := func(text string) (types.OID, error) { return 0, pgerr.New(pgerr.InternalError, text) }
	t, ok, err := lookup(c, "SELECT atttypid::int8 FROM pg_catalog.pg_attribute WHERE attrelid = $1 AND attname = 'ctid' AND attnum > 0", oidParam(view))
	switch {
	case err != nil:
		return 0, err
	case !ok:
		return refuse("currtid cannot handle views with no CTID")
	case types.OID(t) != types.Tid.OID:
		return refuse("ctid isn't of type TID")
	}
	var of []types.OID
	err = c.Env.Runner.Query("SELECT DISTINCT refobjid::int8 FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_rewrite r ON r.oid = objid JOIN pg_catalog.pg_class c ON c.oid = refobjid "+
		"WHERE ev_class = $1 AND classid = 'pg_catalog.pg_rewrite'::regclass AND refclassid = 'pg_catalog.pg_class'::regclass AND relkind <> 'v'",
		[]*vector.Vector{oidParam(view)}, func(row []*vector.Vector, k int) error {
			of = append(of, types.OID(loop.At[int64](row[0], k)))
			return nil
		})
	if err != nil || len(of) == 1 {
		return append(of, 0)[0], err
	}
	return refuse("currtid cannot handle this view")
}
