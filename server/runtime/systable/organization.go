package systable

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/setting"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// optionsColumn returns the number of pg_class.reloptions if a scan reads it and datapunk.show_organization changes it, or else 0.
func (t Tables) optionsColumn(rel *desc.Relation, numbers []int16) int16 {
	if rel.OID != desc.ClassRelation {
		return 0
	}
	number, _ := rel.Column("reloptions")
	if !slices.Contains(numbers, number) || setting.ShowOrganization.In(t.env) == "dump" && !t.dumping() {
		return 0
	}
	return number
}

// dumping recognizes pg_dump by a setting that it always changes. Its application_name can be overridden.
func (t Tables) dumping() bool { return !setting.SynchronizeSeqscans.In(t.env) }

// showOrganization returns a batch of pg_class whose reloptions follow datapunk.show_organization. It needs the column oid.
func (t Tables) showOrganization(batch *vector.Batch, rows []int32, column int16) *vector.Batch {
	out := &vector.Batch{N: batch.N, Cols: slices.Clone(batch.Cols)}
	stored := batch.Cols[column-1]
	shown := vector.New(stored.Type, batch.N)
	out.Cols[column-1] = shown
	for _, i := range rows {
		r := t.snapshot.Relation(types.OID(vector.Of[int64](batch.Cols[0])[i]))
		if r == nil || r.Kind != desc.Table || r.OID < desc.FirstUser {
			shown.Set(int(i), stored, int(i))
		} else if options := t.shownOptions(r); len(options) > 0 {
			shown.SetBytes(int(i), array.OfTexts(options))
		} else {
			shown.SetNull(int(i))
		}
	}
	return out
}

// shownOptions leaves key order unnamed while it is the default, so that PostgreSQL can load the dump.
func (t Tables) shownOptions(table *desc.Relation) []string {
	const prefix = desc.OrganizationParameter + "="
	options := system.PortableOptions(table.Options)
	isOrganization := func(option string) bool { return strings.HasPrefix(option, prefix) }
	switch {
	case setting.ShowOrganization.In(t.env) == "never":
		return slices.DeleteFunc(options, isOrganization)
	case slices.ContainsFunc(options, isOrganization), table.Organization() == desc.KeyOrder && setting.DefaultOrganization.In(t.env) == desc.KeyOrder:
		return options
	}
	return append(options, prefix+table.Organization())
}
