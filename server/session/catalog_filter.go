package session

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/visible"
	"datapunk/internal/knob"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/listing"
	"datapunk/types"
	"datapunk/types/vector"
)

// catalogFilter hides rows of a system catalog from the current role.
type catalogFilter struct {
	columns []int16
	shows   func(keys []types.OID) bool // given the values of the columns
}

// filters returns what hides rows of a system catalog.
func (t tables) filters(rel *desc.Relation) (list []*catalogFilter) {
	for _, f := range []*catalogFilter{t.privilegeFilter(rel), t.listingFilter(rel)} {
		if f != nil {
			list = append(list, f)
		}
	}
	return list
}

// listingFilter returns what hides the internal schemas from a user's query that excludes the system schemas; or nil.
func (t tables) listingFilter(rel *desc.Relation) *catalogFilter {
	column := map[types.OID]string{desc.ClassSchema: "oid", desc.ClassRelation: "relnamespace"}[rel.OID]
	if column == "" {
		return nil
	}
	x := t.query
	if x.unanalyzed != nil {
		x.listsUserObjects = t.s.calls.Origin().Kind == bind.FromUser && !knob.ListInternalSchemas.In(t.s) &&
			listing.ExcludesSystemSchemas(x.unanalyzed, x.env.Params)
		x.unanalyzed = nil
	}
	if !x.listsUserObjects {
		return nil
	}
	number, _ := rel.Column(column)
	return &catalogFilter{[]int16{number}, func(keys []types.OID) bool {
		return !listing.Internal(t.snapshot, keys[0]) || rel.OID == desc.ClassSchema && listing.HasColumnType(t.snapshot, keys[0])
	}}
}

// privilegeFilter returns what hides the statistics of masked columns, and the objects under datapunk.catalog_visibility; or nil.
func (t tables) privilegeFilter(rel *desc.Relation) *catalogFilter {
	if rel.OID >= desc.FirstUser {
		return nil
	}
	on := func(names []string, shows func([]types.OID) bool) *catalogFilter {
		f := &catalogFilter{shows: shows}
		for _, name := range names {
			number, _ := rel.Column(name)
			f.columns = append(f.columns, number)
		}
		return f
	}
	switch {
	case rel.Name == "pg_statistic" && t.masked():
		return on([]string{"starelid", "staattnum"}, func(keys []types.OID) bool { return t.unmasked(keys[0], int16(keys[1])) })
	case rel.Name == "pg_statistic_ext_data" && t.masked():
		return on([]string{"stxoid"}, func(keys []types.OID) bool {
			x, ok := t.snapshot.Get(desc.ClassStatisticsObject, keys[0]).(*desc.StatisticsObject)
			return ok && t.unmasked(x.Relation, 0)
		})
	case t.s.current().ownCatalog && visible.Keys(rel.Name) != nil:
		to := visible.To{Catalog: t.snapshot, Role: t.s.user.OID}
		return on(visible.Keys(rel.Name), func(keys []types.OID) bool {
			return !slices.ContainsFunc(keys, func(oid types.OID) bool { return !to.Object(oid) })
		})
	}
	return nil
}

func (t tables) masked() bool { return facade{t.s}.MaskPolicy(t.snapshot).Masks(t.s.user.OID) }

// unmasked reports whether no mask covers a column, or for an index any column of its table.
func (t tables) unmasked(relation types.OID, column int16) bool {
	rel := t.snapshot.Relation(relation)
	if rel != nil && rel.Index != nil {
		rel, column = t.snapshot.Relation(rel.Index.Table), 0
	}
	return !facade{t.s}.MaskPolicy(t.snapshot).For(t.s.user.OID, rel).Covers(column)
}

// apply returns those of some rows that are shown.
func (f *catalogFilter) apply(batch *vector.Batch, rows []int32) []int32 {
	keys := make([]types.OID, len(f.columns))
	return slices.DeleteFunc(append([]int32{}, rows...), func(row int32) bool {
		for k, number := range f.columns {
			if v := batch.Cols[number-1]; v.Phys() == types.Int16 {
				keys[k] = types.OID(vector.Of[int16](v)[v.Index(int(row))])
			} else {
				keys[k] = types.OID(vector.Of[int64](v)[v.Index(int(row))])
			}
		}
		return !f.shows(keys)
	})
}

// hides reports whether datapunk.catalog_visibility hides an object. The methods below keep it from being found by its OID.
func (n names) hides(object types.OID) bool {
	if !n.s.current().ownCatalog {
		return false
	}
	snapshot, err := n.s.snapshot()
	return err != nil || !visible.To{Catalog: snapshot, Role: n.s.user.OID}.Object(object)
}

func (n names) Definition(class string, object types.OID, column int, pretty bool) (string, bool, error) {
	if n.hides(object) {
		return "", false, nil
	}
	return n.Inspector.Definition(class, object, column, pretty)
}

func (n names) RegOut(class string, object types.OID) (string, bool) {
	if n.hides(object) {
		return "", false
	}
	return n.Inspector.RegOut(class, object)
}

func (n names) Comment(class, object types.OID, sub int32) (string, bool) {
	if n.hides(object) {
		return "", false
	}
	return n.Inspector.Comment(class, object, sub)
}

func (n names) Identify(class, object types.OID, sub int32) (function.Object, bool, error) {
	if n.hides(object) {
		object = 0
	}
	return n.Inspector.Identify(class, object, sub)
}
