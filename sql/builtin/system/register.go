package system

import (
	"strings"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// typeName is format_type: a user's type that is not visible gets its schema.
func typeName(c *function.Call, oid types.OID, mod int32, given bool) string {
	if oid == 0 {
		return "-"
	}
	t := c.Env.TypeByOID(oid)
	if t == nil {
		return "???"
	}
	quoting := c.Env.Format.Quoting()
	name := quoting.TypeName(t, mod)
	if given {
		name = quoting.ColumnTypeName(t, mod)
	}
	elem := t
	if t.IsArray() {
		elem = t.Elem
	}
	if elem.Schema != types.PgCatalog && c.Env.Names != nil {
		if visible, found := c.Env.Names.Visible("type", elem.OID); found && !visible {
			if schema, ok := c.Env.Names.SchemaName(elem.Schema); ok {
				name = quoting.Ident(schema) + "." + name
			}
		}
	}
	return name
}

func registers(t function.Table) {
	for _, class := range []string{"regclass", "regcollation", "regnamespace", "regoper", "regoperator", "regproc", "regprocedure", "regrole", "regtype"} {
		t["to_"+class] = maybe(func(c *function.Call, args []*vector.Vector, i int) (int64, bool, error) {
			soft := compat.SoftRegInput.In(c.Env.Format.Level)
			if soft && class == "regtype" && strings.Trim(args[0].String(i), " \t\n\r\f\v") == "" {
				return 0, false, nil
			}
			found := vector.New(types.BuiltinNamed(class), 1)
			var err error
			if soft {
				err = format.ParseText(c.Env.Format, found.Type, -1, args[0].String(i), found, 0)
			} else {
				var id types.OID
				id, err = register(class)(c, args[0].String(i))
				loop.Put(found, 0, int64(id))
			}
			if err != nil {
				switch pgerr.Of(err).Code {
				case pgerr.InvalidName, pgerr.InvalidTextRepresentation, pgerr.NumericValueOutOfRange:
					if soft {
						return 0, false, nil
					}
				case pgerr.UndefinedTable, pgerr.UndefinedFunction, pgerr.UndefinedObject, pgerr.UndefinedSchema, pgerr.AmbiguousFunction:
					return 0, false, nil
				}
				return 0, false, err
			}
			return loop.At[int64](found, 0), true, nil
		})
	}
	t["to_regtypemod(text)"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (int32, bool, error) {
		_, mod, err := c.Env.Names.ParseType(args[0].String(i))
		if pgerr.Is(err, pgerr.UndefinedObject) || pgerr.Is(err, pgerr.UndefinedSchema) {
			return 0, false, nil
		}
		return mod, true, err
	})
	t["pg_basetype(regtype)"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (int64, bool, error) {
		if t := c.Env.TypeByOID(oid(args[0], i)); t != nil {
			return int64(t.BaseType().OID), true, nil
		}
		return 0, false, nil
	})
	t["text_regclass"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		return format.ParseText(c.Env.Format, types.Regclass, -1, args[0].String(i), out, i)
	})
	t["format_type"] = maybe(func(c *function.Call, args []*vector.Vector, i int) (string, bool, error) {
		if args[0].Null(i) {
			return "", false, nil
		}
		mod, given := int32(-1), !args[1].Null(i)
		if given {
			mod = loop.At[int32](args[1], i)
		}
		if t := oid(args[0], i); t >= types.FirstUser {
			if _, shown := c.Env.Format.Names.RegOut("regtype", t); !shown { // missing, or hidden from the role
				return "???", true, nil
			}
		}
		return typeName(c, oid(args[0], i), mod, given), true, nil
	})
	t["oidvectortypes"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		a, err := array.Decode(args[0].Bytes(i), types.Oid)
		if err != nil {
			return err
		}
		list := make([]string, a.N)
		for k := range list {
			list[k] = typeName(c, oid(a.Elems, k), -1, false)
		}
		out.SetString(i, strings.Join(list, ", "))
		return nil
	})
	t["pg_typeof"] = function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		loop.Put(out, i, int64(c.Args[0].OID))
		return nil
	})
	t["pg_collation_for"] = maybe(func(c *function.Call, _ []*vector.Vector, _ int) (string, bool, error) {
		t := c.Args[0]
		if t == types.Unknown && types.IsDefaultCollation(c.Collation) { // a text without COLLATE
			return "", false, nil
		}
		if !t.Collatable() && t != types.Unknown {
			return "", false, pgerr.Newf(pgerr.DatatypeMismatch, "collations are not supported by type %s", format.TypeName(t, -1))
		}
		if c.Collation != 0 && c.Collation != types.NoCollation && c.Env.Format.Names != nil {
			name, found := c.Env.Format.Names.RegOut("regcollation", c.Collation)
			return name, found, nil
		}
		return "", false, nil
	})
}
