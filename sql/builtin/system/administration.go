package system

import (
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// administrator is what the functions of this file need of a session's function.Storage.
type administrator interface {
	TablespaceLocation(space types.OID) (string, error)
	// ImportStatistics runs the pg_restore_*_stats or pg_clear_*_stats function of a call on row i.
	ImportStatistics(c *function.Call, args []*vector.Vector, i int) (bool, error)
}

// largeObjectRights is what they need of the session's large objects.
type largeObjectRights interface {
	Held(role, object types.OID) (held, grantable desc.Privilege, found bool, err error)
}

func outsideSession(c *function.Call) error {
	return pgerr.Unsupported("%s outside a session", c.Func.Name)
}

func administration(t function.Table) {
	t["pg_tablespace_location"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (string, bool, error) {
		a, ok := c.Env.Storage.(administrator)
		if !ok {
			return "", false, outsideSession(c)
		}
		location, err := a.TablespaceLocation(oid(args[0], i))
		return location, true, err
	})
	for _, signature := range []string{"pg_restore_relation_stats(any)", "pg_restore_attribute_stats(any)",
		"pg_clear_relation_stats(text,text)", "pg_clear_attribute_stats(text,text,text,bool)"} {
		t[signature] = function.Row(importStatistics)
	}
	for _, args := range []string{"name,oid,text", "oid,oid,text", "oid,text"} {
		t["has_largeobject_privilege("+args+")"] = maybe(hasLargeObjectPrivilege)
	}
	t["pg_auth_file_sources(text)"] = Listed("pg_auth_file_sources")
	t["pg_get_acl(oid,oid,int4)"] = function.Row(getACL)
	t["pg_get_sequence_data(regclass)"] = function.Row(sequenceData)
	t["pg_split_walfile_name(text)"] = function.Row(splitWALFileName)
	t["pg_column_toast_chunk_id(any)"] = maybe(func(*function.Call, []*vector.Vector, int) (int64, bool, error) {
		return 0, false, nil // no value is stored outside its row
	})
}

func importStatistics(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	a, ok := c.Env.Storage.(administrator)
	if !ok {
		return outsideSession(c)
	}
	complete, err := a.ImportStatistics(c, args, i)
	if c.Return != types.VoidType {
		loop.Put(out, i, complete)
	}
	return err
}

func hasLargeObjectPrivilege(c *function.Call, args []*vector.Vector, i int) (has, found bool, err error) {
	objects, ok := c.Env.Large.(largeObjectRights)
	if !ok {
		return false, false, outsideSession(c)
	}
	who := c.Env.Names.CurrentUserOID()
	if len(args) > 2 {
		if who, err = role(c, args[0], i); err != nil {
			return false, false, err
		}
		args = args[1:]
	}
	list, err := wanted(args[1].String(i), []string{"SELECT", "UPDATE"}, grantOption)
	if err != nil {
		return false, false, err
	}
	held, grantable, found, err := objects.Held(who, oid(args[0], i))
	for _, p := range list {
		name, option := strings.CutSuffix(p, grantOption)
		bit := map[string]desc.Privilege{"SELECT": desc.Select, "UPDATE": desc.Update}[name]
		has = has || option && grantable&bit != 0 || !option && held&bit != 0
	}
	return has, found, err
}

// aclColumns has the catalog and column of each class with privileges.
var aclColumns = map[types.OID][2]string{
	desc.ClassRelation: {"pg_class", "relacl"}, desc.ClassProc: {"pg_proc", "proacl"}, desc.ClassType: {"pg_type", "typacl"},
	desc.ClassSchema: {"pg_namespace", "nspacl"}, desc.ClassDatabase: {"pg_database", "datacl"},
	desc.ClassLanguage: {"pg_language", "lanacl"}, desc.ClassTablespace: {"pg_tablespace", "spcacl"},
	desc.ClassForeignWrapper: {"pg_foreign_data_wrapper", "fdwacl"}, desc.ClassForeignServer: {"pg_foreign_server", "srvacl"},
	desc.ClassLargeObject: {"pg_largeobject_metadata", "lomacl"}, desc.LargeObjectHeads: {"pg_largeobject_metadata", "lomacl"},
	desc.ClassParameter: {"pg_parameter_acl", "paracl"},
}

func getACL(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) (err error) {
	class, column, found := oid(args[0], i), loop.At[int32](args[2], i), false
	if source, ok := aclColumns[class]; ok {
		sql := "SELECT " + source[1] + " FROM pg_catalog." + source[0] + " WHERE oid = $1"
		if class == desc.ClassRelation && column != 0 {
			sql = "SELECT attacl FROM pg_catalog.pg_attribute WHERE attrelid = $1 AND attnum = " + number(int64(column))
		}
		err = c.Env.Runner.Query(sql, []*vector.Vector{oidParam(oid(args[1], i))}, func(row []*vector.Vector, k int) error {
			out.Set(i, row[0], k)
			found = true
			return nil
		})
	}
	if !found {
		out.SetNull(i)
	}
	return err
}

// sequenceData returns nulls for what is not a sequence that the user may read.
func sequenceData(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	sequence, row := oid(args[0], i), []any{nil, nil}
	may, _, err := c.Env.Names.Has(c.Env.Names.CurrentUserOID(), "sequence", sequence, 0, "SELECT")
	if pgerr.Is(err, pgerr.WrongObjectType) {
		err = nil
	} else if may {
		row[0], row[1], err = c.Env.Sequences.State(sequence)
	}
	putRow(c, out, i, row)
	return err
}

func splitWALFileName(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	const segmentsPerID = 256 // of 16 MB each
	name := args[0].String(i)
	if len(name) != 24 || strings.Trim(name, "0123456789abcdefABCDEF") != "" {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid WAL file name \"%s\"", name)
	}
	field := func(k int) int64 {
		n, _ := strconv.ParseInt(name[8*k:8*k+8], 16, 64)
		return n
	}
	putRow(c, out, i, []any{numeric.FromInt64(field(1)*segmentsPerID + field(2)), field(0)})
	return nil
}
