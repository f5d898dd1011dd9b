package system

import (
	"cmp"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
	"datapunk/types/vector"
)

// The functions of composite types and of arrays (pg_proc).
const (
	recordIn, recordOut, recordRecv, recordSend types.OID = 2290, 2291, 2402, 2403
	arrayIn, arrayOut, arrayRecv, arraySend     types.OID = 750, 751, 2400, 2401
	arrayAnalyze, rangeAnalyze                  types.OID = 3816, 3916
	multirangeAnalyze, textAnalyze              types.OID = 4242, 3688
	arraySubscript                              types.OID = 6179
)

// typesTable is pg_type.
func typesTable() Table {
	return Table{Name: "pg_type",
		Own: func(r *Rows, s *Source) {
			for _, t := range types.Builtins() {
				addType(r, s, t)
			}
			for _, t := range Domains() {
				addType(r, s, t)
			}
		},
		Fill: func(r *Rows, s *Source) {
			for o := range s.All(desc.ClassType) {
				addWithArray(r, s, o.ID().OID)
			}
			for o := range s.All(desc.ClassRelation) {
				addWithArray(r, s, o.(*desc.Relation).RowType)
			}
		},
		Find: map[string]func(r *Rows, s *Source, key Key){"oid": func(r *Rows, s *Source, key Key) {
			if t := s.typeOf(key.OID()); t != nil {
				addType(r, s, t)
			}
		}, "typname": func(r *Rows, s *Source, key Key) {
			for _, schema := range s.Schemas("typnamespace", key.Text) {
				if t := s.TypeNamed(schema, key.Text); t != nil {
					addType(r, s, t)
				}
			}
		}},
		Finds: map[string]func(*Source, Key) bool{"typname": func(_ *Source, key Key) bool {
			return !strings.HasPrefix(key.Text, "_") // the name of an array type does not always lead to its element
		}}}
}

// addWithArray adds a user's type and its array.
func addWithArray(r *Rows, s *Source, oid types.OID) {
	t := s.Type(oid)
	if t == nil {
		return
	}
	addType(r, s, t)
	if array := s.Type(t.Array); array != nil {
		addType(r, s, array)
	}
}

// enums is pg_enum.
func enums() Table {
	return objects("pg_enum", desc.ClassType, "enumtypid", func(r *Rows, _ *Source, t *desc.Type) {
		for i := range t.Labels {
			l := &t.Labels[i]
			r.Add(l.OID, t.OID, l.Order, l.Name)
		}
	})
}

func addType(r *Rows, s *Source, t *types.Type) {
	elem, subscript := types.OID(0), t.Subscript
	if t.Elem != nil {
		elem = t.Elem.OID
	}
	in, out, recv, send, analyze := t.Input, t.Output, t.Receive, t.Send, types.OID(0)
	switch {
	case t.Kind == types.Composite:
		in, out, recv, send = recordIn, recordOut, recordRecv, recordSend
	case t.Kind == types.Domain && t.Root().Kind == types.Composite:
		out, send = recordOut, recordSend
	case t.Kind == types.Domain && t.Root().IsArray():
		out, send, analyze = cmp.Or(out, arrayOut), cmp.Or(send, arraySend), arrayAnalyze
	case t.IsArray():
		in, out, recv, send, analyze = cmp.Or(in, arrayIn), cmp.Or(out, arrayOut), cmp.Or(recv, arrayRecv), cmp.Or(send, arraySend), arrayAnalyze
		subscript = cmp.Or(subscript, arraySubscript)
	case t.Kind == types.Range:
		analyze = rangeAnalyze
	case t.Kind == types.Multirange:
		analyze = multirangeAnalyze
	}
	switch t.OID {
	case types.OIDInt2Vector, types.OIDOidVector:
		analyze = 0
	case types.OIDRecordArray:
		analyze = arrayAnalyze
	case types.OIDTsvector:
		analyze = textAnalyze
	}
	if t.Shell {
		analyze = 0
	}
	base, mod, dims := types.OID(0), int32(-1), 0
	if t.Base != nil {
		base, mod = t.Base.OID, t.BaseMod
	}
	text := orNull(loaded().defaults[t.OID])
	stored := text
	if d, ok := s.Get(desc.ClassType, t.OID).(*desc.Type); ok && d.Domain != nil {
		dims, text, stored = int(d.Domain.Dims), orNull(d.Domain.DefaultText), orNull(d.Domain.Default)
	} else if ok && d.Base != nil {
		if text, stored = nil, nil; d.Base.Default != nil {
			text = *d.Base.Default
		}
	}
	relation, owner := t.Rel, cmp.Or(t.Owner, desc.Superuser)
	r.Add(t.OID, t.Name, t.Schema, owner, t.Len, t.ByVal, byte(t.Kind), t.Category, t.Preferred, !t.Shell, t.Delim, relation, subscript,
		elem, t.Array, in, out, recv, send, t.ModIn, t.ModOut, analyze, t.Align, t.Storage, t.NotNull, base, mod, dims, types.ShownCollation(t.Collation), stored, text, ObjectACL(s, desc.ClassType, t.OID))
}

// ranges is pg_range.
func ranges() Table {
	return Table{Name: "pg_range", Fill: func(r *Rows, s *Source) {
		for _, f := range types.RangeFacts() {
			r.Add(oids(f, 0), oids(f, 1), oids(f, 2), oids(f, 3), oids(f, 4), oids(f, 5), oids(f, 6))
		}
		for o := range s.All(desc.ClassType) {
			if t := o.(*desc.Type); t.Range != nil {
				r.Add(t.OID, t.Range.Subtype, t.Range.Multirange, types.ShownCollation(t.Range.Collation), t.Range.OpClass, types.OID(0), t.Range.Diff)
			}
		}
	}}
}

func oids(f []string, i int) types.OID { return types.FactOID(f[i]) }

// casts is pg_cast.
func casts() Table {
	return Table{Name: "pg_cast", Fill: func(r *Rows, s *Source) {
		for _, c := range types.Casts() {
			if s.Get(desc.ClassCast, c.OID) == nil { // else a superuser has changed it
				r.Add(c.OID, c.Source, c.Target, c.Func, byte(c.Context), byte(c.Method))
			}
		}
		for _, c := range types.NewerCasts {
			if compat.ByteaCasts.In(s.Level()) && s.Find(desc.CastBetween(c.Source, c.Target)) == nil {
				r.Add(c.OID, c.Source, c.Target, c.Func, byte(types.Explicit), byte(types.ByFunction))
			}
		}
		for o := range s.All(desc.ClassCast) {
			c := o.(*desc.Cast)
			r.Add(c.OID, c.Source, c.Target, c.Func, byte(c.Context), byte(c.Method))
		}
		for o := range s.All(desc.ClassType) {
			if t := o.(*desc.Type); t.Range != nil {
				r.Add(t.Range.Cast, t.OID, t.Range.Multirange, t.Range.CastFunc, byte(types.Explicit), byte(types.ByFunction))
			}
		}
	}}
}

// missingValue is attmissingval: an array of the one value.
func missingValue(t *types.Type, datum []byte) any {
	v := vector.New(t, 1)
	if _, ok := v.DecodeDatum(0, datum); !ok {
		return nil
	}
	return list(&types.Type{Elem: t}, v, 1)
}
