package system

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/types"
)

// The access methods (pg_am).
const (
	heap   types.OID = 2
	btree  types.OID = 403
	hash   types.OID = 405
	gist   types.OID = 783
	brin   types.OID = 3580
	spgist types.OID = 4000
)

// methods maps the names of the built-in access methods to their OIDs.
var methods = sync.OnceValue(func() map[string]types.OID {
	byName := map[string]types.OID{}
	for _, row := range factRows("pg_am") {
		oid, _ := strconv.ParseUint(row[0], 10, 32)
		byName[row[1]] = types.OID(oid)
	}
	return byName
})

// method is the access method whose operator classes an index has.
func method(name string) types.OID {
	if access.OfExtension(name) {
		return 0 // which has no built-in classes
	}
	return cmp.Or(methods()[name], btree)
}

// IndexMethod returns the OID of an index access method, or 0 if the database has none of the name.
func IndexMethod(s catalog.Snapshot, name string) types.OID {
	if m := access.Methods[name]; m == nil {
		return 0
	} else if m.OID != 0 {
		return m.OID
	}
	if m, ok := s.Find(desc.Lookup{Class: desc.ClassAccessMethod, Name: name}).(*desc.AccessMethod); ok && m.Index {
		return m.OID
	}
	return 0
}

// FrozenXID is the relfrozenxid of a table, and the datfrozenxid of a database: the first normal transaction ID. Scans
// replace it by a recent one, which a snapshot of the catalog does not know.
const FrozenXID = 3

// classes is pg_class.
func classes() Table {
	t := relations("pg_class", "oid", func(r *Rows, s *Source, rel *desc.Relation) {
		addClass(r, s, rel)
		addToast(r, s, rel)
	})
	t.Find["oid"] = func(r *Rows, s *Source, key Key) {
		if rel := s.Relation(key.OID()); rel != nil {
			addClass(r, s, rel)
		} else if table := s.Relation(key.OID() ^ toastMark); table != nil {
			addToast(r, s, table)
		}
	}
	t.Find["relname"] = func(r *Rows, s *Source, key Key) {
		findToast(r, s, key.Text)
		for _, schema := range s.Schemas("relnamespace", key.Text) {
			if rel := s.RelationNamed(schema, key.Text); rel != nil {
				addClass(r, s, rel)
			}
		}
	}
	return t
}

func addClass(r *Rows, s *Source, c *desc.Relation) {
	am, replica, pages, rows := types.OID(0), byte('n'), 0, float32(-1)
	frozenXID, minMXID := 0, 0
	switch c.Kind {
	case desc.Table, desc.MatView:
		am, frozenXID, minMXID = cmp.Or(c.Method, heap), FrozenXID, 1
		if replica = cmp.Or(c.Replica, 'd'); c.OID < desc.FirstUser {
			replica = 'n'
		}
	case desc.Index:
		am, rows = IndexMethod(s, c.Index.Method), 0
	case desc.SequenceKind:
		pages, rows = 1, 1
	}
	kind, bound := byte(c.Kind), any(nil)
	switch {
	case c.Partition != nil:
		kind, am, frozenXID, minMXID = 'p', c.Method, 0, 0
	case c.Index != nil:
		if t := s.Relation(c.Index.Table); t != nil && t.Partition != nil {
			kind = 'I'
		}
	}
	if c.Bound != nil {
		bound = Marked(BoundOf, c.OID, "")
	}
	columns := len(c.Columns)
	if c.Kind == desc.Index {
		columns = len(c.Index.Keys) + len(c.Index.Include)
	}
	tablespace, shared := c.Space, Shared(c.OID)
	if shared {
		tablespace = desc.GlobalSpace
	}
	r.Add(c.OID, c.Name, c.Schema, c.RowType, c.OfType, c.Owner, am, FileNode(s, c), tablespace, pages, rows, allVisible(s, c), toastOf(s, c),
		len(c.Indexes) > 0, shared, byte(cmp.Or(c.Persistence, desc.Permanent)), kind, columns, len(c.Checks),
		c.View != nil || len(c.Rules) > 0 || c.Kind == desc.ViewKind, len(c.Triggers) > 0 || slices.ContainsFunc(c.ForeignKeys, isEnforced) || len(c.References) > 0 || rechecked(c), hasSubclass(s, c), c.Secured, c.Forced, c.View == nil || !c.View.Empty, replica, c.Bound != nil || c.Index != nil && c.Index.Parent != 0, 0,
		frozenXID, minMXID, aclOf(s, c.Grants), PortableOptions(c.Options), bound, 0)
}

// hasSubclass reports whether a table has children, or an index is attached to an index.
func hasSubclass(s *Source, c *desc.Relation) bool {
	if c.Index == nil {
		return len(c.Children) > 0
	}
	attached := func(oid types.OID) bool {
		x := s.Relation(oid)
		return x != nil && x.Index.Parent == c.OID
	}
	table := s.Relation(c.Index.Table)
	return table != nil && table.Partition != nil && slices.ContainsFunc(table.Children, func(oid types.OID) bool {
		part := s.Relation(oid)
		return part != nil && slices.ContainsFunc(part.Indexes, attached)
	})
}

// FileNode returns a relation's relfilenode, or 0 if it has no storage. It is unique in a database: the values of user
// relations are above the system's OIDs, and an index that shares its table's storage has a marker bit.
func FileNode(s catalog.Snapshot, c *desc.Relation) types.OID {
	const ownRows = 1 << 31
	table := c
	if c.Index != nil {
		table = cmp.Or(s.Relation(c.Index.Table), c)
	}
	switch {
	case c.HasStorage() && c.OID < desc.FirstUser:
		return c.OID
	case c.Storage == 0 || table.Partition != nil || c.Source != nil:
		return 0
	case table != c && table.Storage == c.Storage:
		return (desc.FirstUser + types.OID(c.Storage)) ^ ownRows
	}
	return desc.FirstUser + types.OID(c.Storage)
}

// aclOf is a list of grants as aclitems; nil is null, the default.
func aclOf(s *Source, grants []desc.Grant) any {
	if grants == nil {
		return nil
	}
	return aclItems(grants, s.roleName, s.Level())
}

// ACL is a list of grants as the catalogs show it.
func ACL(s catalog.Snapshot, grants []desc.Grant) any { return aclOf(&Source{Snapshot: s}, grants) }

func (s *Source) roleName(oid types.OID) string {
	if role := s.Role(oid); role != nil {
		return role.Name
	}
	return ""
}

// indexes is pg_index.
func indexes() Table {
	t := relations("pg_index", "indexrelid", addIndex)
	t.Find["indrelid"] = func(r *Rows, s *Source, key Key) {
		if rel := s.Relation(key.OID()); rel != nil {
			for _, oid := range rel.Indexes {
				if x := s.Relation(oid); x != nil {
					addIndex(r, s, x)
				}
			}
		}
	}
	return t
}

func addIndex(r *Rows, s *Source, c *desc.Relation) {
	x := c.Index
	if x == nil {
		return
	}
	keys := make([]int16, 0, len(x.Keys)+len(x.Include))
	var collations, classes []types.OID
	var options []int16
	exprs := ""
	for _, k := range x.Keys {
		keys = append(keys, k.Column)
		class := k.OpClass
		if t := s.typeOf(k.Type); class == 0 && t != nil {
			class = OperatorClass(method(x.Method), t, k.OpClassName)
			if class == 0 || t.BaseType().Like != nil {
				if own := OwnDefault(s, cmp.Or(x.Method, "btree"), t); own != nil {
					class = own.OID
				}
			}
		}
		collations, classes = append(collations, keyCollation(s, k.Type, k.Collation)), append(classes, class)
		option := int16(0)
		if k.Desc {
			option |= 1
		}
		if k.NullsFirst {
			option |= 2
		}
		options = append(options, option)
		if k.Column == 0 {
			if exprs != "" {
				exprs += ", "
			}
			exprs += k.Expr
		}
	}
	keys = append(keys, x.Include...)
	t := s.Relation(x.Table)
	kept := t != nil && slices.Contains(t.Indexes, c.OID) // not while it is dropped concurrently
	unique, primary, excludes, immediate := x.Unique, x.Primary, false, x.Immediate || !x.Unique
	if t != nil {
		if u := t.ExclusionConstraint(c.OID); u != nil {
			unique, primary, excludes, immediate = u.Period, u.Primary, true, !u.Deferrable
		}
	}
	r.Add(c.OID, x.Table, len(keys), len(x.Keys), unique, x.NullsEqual, primary, excludes, immediate, x.Clustered,
		!x.Invalid && !x.Unused, false, kept && !x.Unready && !x.Idle, kept, x.Replica, keys, collations, classes, options,
		withVarNodes(t, exprs), withVarNodes(t, x.Predicate))
}

// sequences is pg_sequence.
func sequences() Table {
	return relations("pg_sequence", "seqrelid", func(r *Rows, _ *Source, c *desc.Relation) {
		if d := c.Sequence; d != nil {
			r.Add(c.OID, d.Type, d.Start, d.Increment, d.Max, d.Min, d.Cache, d.Cycle)
		}
	})
}

// rewrites is pg_rewrite: the rule of each view, and the rules of users.
func rewrites() Table {
	return parts("pg_rewrite", "ev_class", func(r *Rows, _ *Source, c *desc.Relation) {
		if c.View != nil {
			r.Add(c.View.RuleOID, "_RETURN", c.OID, byte('1'), byte('O'), true, "<>", viewTree(c))
		}
		for _, x := range c.Rules {
			r.Add(x.OID, x.Name, c.OID, x.Event, cmp.Or(x.Enabled, 'O'), x.Instead, cmp.Or(x.Cond, "<>"), queryTree(c, x.Depends, nil))
		}
	})
}

// policies is pg_policy.
func policies() Table {
	return parts("pg_policy", "polrelid", func(r *Rows, _ *Source, c *desc.Relation) {
		for _, p := range c.Policies {
			r.Add(p.OID, p.Name, c.OID, p.Command, !p.Restrictive, p.Roles, orNull(p.Using), orNull(p.Check))
		}
	})
}

// attrdefs is pg_attrdef.
func attrdefs() Table {
	return parts("pg_attrdef", "adrelid", func(r *Rows, s *Source, c *desc.Relation) {
		for i, end := s.columnRange(c, "adnum"); i < end; i++ {
			if d := &c.Columns[i]; d.Default != "" && !d.Dropped {
				r.Add(d.DefaultOID, c.OID, i+1, d.Default)
			}
		}
	})
}

// sorted returns the keys of a map in order.
func sorted[K cmp.Ordered, V any](m map[K]V) []K {
	return slices.Sorted(maps.Keys(m))
}

// PortableOptions returns the storage parameters that PostgreSQL knows too, so that it can read dumps. It also keeps those of
// incremental views, partitioning, compression, organization and distribution, since a restored relation would otherwise behave
// differently.
func PortableOptions(options []string) (out []string) {
	kept := []string{desc.IncrementalParameter, desc.KeepDroppedParameter, partition.AutoParameter, partition.GlobalParameter,
		desc.CompressedParameter, desc.SegmentByParameter, desc.OrderByParameter,
		desc.BucketColumnParameter, desc.RealTimeParameter, desc.DroppedRangesParameter, desc.FollowParameter, desc.TimeZoneParameter,
		partition.HashColumnParameter, partition.HashCountParameter, partition.IntegerNowParameter, partition.CompressibleParameter,
		partition.SchemaParameter, partition.PrefixParameter, partition.CreatedParameter,
		desc.OrganizationParameter, "datapunk.distribution_column", "datapunk.colocation", "datapunk.shard_count", "datapunk.reference"}
	for _, o := range options {
		name, _, _ := strings.Cut(o, "=")
		if !strings.HasPrefix(o, "datapunk.") && !strings.HasPrefix(o, "toast.") || slices.Contains(kept, name) {
			out = append(out, o)
		}
	}
	return out
}

// allVisible returns relallvisible, which is 0 unless it was restored: there is no visibility map.
func allVisible(s *Source, c *desc.Relation) int32 {
	if stored, ok := s.Get(desc.ClassStatistics, c.OID).(*desc.Statistics); ok && stored.Said != nil {
		return stored.Said.AllVisible
	}
	return 0
}
