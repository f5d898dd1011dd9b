package systable

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/visible"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/conceal"
	"datapunk/sql/listing"
	"datapunk/sql/redact"
	"datapunk/types"
	"datapunk/types/vector"
)

// catalogFilter hides rows of a system catalog from the current role.
type catalogFilter struct {
	columns []int16
	shows   func(keys []types.OID) bool // given the values of the columns
	// showsText replaces shows for one column of type text.
	showsText func(string) bool
}

// filters returns what hides rows of a system catalog.
func (t Tables) filters(rel *desc.Relation) []*catalogFilter {
	return sliceutil.Filter([]*catalogFilter{t.privilegeFilter(rel), t.listingFilter(rel)}, func(f *catalogFilter) bool { return f != nil })
}

// listingFilter returns what hides the internal schemas from a user's query that excludes the system schemas; or nil.
func (t Tables) listingFilter(rel *desc.Relation) *catalogFilter {
	column := map[types.OID]string{desc.ClassSchema: "oid", desc.ClassRelation: "relnamespace"}[rel.OID]
	if column == "" {
		return nil
	}
	x := t.query
	if x.Statement != nil {
		x.listsUserObjects = t.env.Calls.Origin().Kind == bind.FromUser && !setting.ListInternalSchemas.In(t.env) &&
			listing.ExcludesSystemSchemas(x.Statement, x.Env.Params)
		x.Statement = nil
	}
	if !x.listsUserObjects {
		return nil
	}
	number, _ := rel.Column(column)
	return &catalogFilter{columns: []int16{number}, shows: func(keys []types.OID) bool {
		return !listing.Internal(t.snapshot, keys[0]) || rel.OID == desc.ClassSchema && listing.HasColumnType(t.snapshot, keys[0])
	}}
}

// privilegeFilter returns what hides the statistics of columns that the role may not read, what identity providers have sent about
// roles, and the objects under datapunk.catalog_visibility; or nil.
func (t Tables) privilegeFilter(rel *desc.Relation) *catalogFilter {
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
	case rel.Name == "pg_shseclabel" && !privilege.Reads(t.snapshot, t.env.User.OID, t.snapshot.Relation(desc.ClassRole), 0):
		return &catalogFilter{columns: []int16{rel.Number("provider")}, showsText: func(provider string) bool { return provider != "provision" }}
	case rel.Name == "pg_db_role_setting" && t.env.ConcealsSecrets():
		return on([]string{"setdatabase", "setrole"}, func(keys []types.OID) bool { return !hasSecretSetting(t.snapshot, keys[0], keys[1]) })
	case rel.Name == "pg_statistic" && t.masked():
		return on([]string{"starelid", "staattnum"}, func(keys []types.OID) bool { return t.unmasked(keys[0], int16(keys[1])) })
	case rel.Name == "pg_statistic_ext_data" && t.masked():
		return on([]string{"stxoid"}, func(keys []types.OID) bool {
			x, ok := t.snapshot.Get(desc.ClassStatisticsObject, keys[0]).(*desc.StatisticsObject)
			return ok && t.unmasked(x.Relation, 0)
		})
	case t.env.OwnCatalogOnly() && visible.Keys(rel.Name) != nil:
		to := visible.To{Catalog: t.snapshot, Role: t.env.User.OID}
		return on(visible.Keys(rel.Name), func(keys []types.OID) bool {
			return !slices.ContainsFunc(keys, func(oid types.OID) bool { return !to.Object(oid) })
		})
	}
	return nil
}

func (t Tables) masked() bool {
	return t.env.MaskPolicy(t.snapshot).Masks(t.env.User.OID) || t.env.ConcealsSecrets() || t.env.InBranch() ||
		t.env.Txn != nil && t.env.Txn.Options().Past != 0
}

// hasSecretSetting reports whether a row of pg_db_role_setting has a parameter whose name suggests a secret.
func hasSecretSetting(c catalog.Snapshot, database, role types.OID) bool {
	var settings []string
	switch d, _ := c.Get(desc.ClassDatabase, database).(*desc.Database); {
	case d != nil && role != 0:
		settings = d.RoleConfig[fmt.Sprint(role)]
	case d != nil:
		settings = d.Config
	case role != 0:
		settings = c.Role(role).Config
	default:
		settings = c.Role(desc.Superuser).AllConfig
	}
	return slices.ContainsFunc(settings, func(setting string) bool {
		name, _, _ := strings.Cut(setting, "=")
		return redact.SensitiveSetting(name)
	})
}

// checkConcealed refuses a scan of a secret column of a system catalog, if the session conceals those.
func (t Tables) checkConcealed(rel *desc.Relation, numbers []int16) error {
	for _, number := range numbers {
		if conceal.Column(t.snapshot, rel, number) && t.env.ConcealsSecrets() {
			return conceal.ColumnRefusal(rel, number)
		}
	}
	return nil
}

// unmasked reports whether a column is not masked, concealed or denied by a branch's main database; for an index, no column of its table.
func (t Tables) unmasked(relation types.OID, column int16) bool {
	rel := t.snapshot.Relation(relation)
	if rel != nil && rel.Index != nil {
		rel, column = t.snapshot.Relation(rel.Index.Table), 0
	}
	if rel != nil && (conceal.Column(t.snapshot, rel, column) && t.env.ConcealsSecrets() || t.env.MainDenies(t.snapshot, rel.OID, column)) {
		return false
	}
	return !t.env.MaskPolicy(t.snapshot).For(t.env.User.OID, rel).Covers(column)
}

// apply returns those of some rows that are shown.
func (f *catalogFilter) apply(batch *vector.Batch, rows []int32) []int32 {
	keys := make([]types.OID, len(f.columns))
	return slices.DeleteFunc(append([]int32{}, rows...), func(row int32) bool {
		if f.showsText != nil {
			v := batch.Cols[f.columns[0]-1]
			return !f.showsText(string(v.Bytes(v.Index(int(row)))))
		}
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
