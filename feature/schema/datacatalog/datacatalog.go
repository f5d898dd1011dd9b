// Package datacatalog is the data catalog: tags and owners as security labels, search, freshness and popularity, and the
// classification of personal data. It stores nothing of its own.
package datacatalog

import (
	"iter"

	"datapunk/catalog/desc"
	"datapunk/catalog/visible"
	"datapunk/ext"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_catalog", LabelProviders: []ext.LabelProvider{{Name: Provider, Check: checkLabel}},
		Views: []ext.View{freshnessView}, BuiltinFunctions: []ext.BuiltinFunction{searchFunction, classifyFunction}})
}

var relationTypes = map[desc.RelKind]string{desc.Table: "table", desc.ViewKind: "view", desc.MatView: "materialized view", desc.ForeignTable: "foreign table"}

func visibleTo(s ext.Session) (visible.To, error) {
	snapshot, err := s.Catalog()
	return visible.To{Catalog: snapshot, Role: s.User().OID}, err
}

// extensionMembers returns the objects that belong to extensions, which the catalog leaves out.
func extensionMembers(v visible.To) map[desc.ID]bool {
	members := map[desc.ID]bool{}
	for o := range v.Catalog.All(desc.ClassExtension) {
		for _, id := range o.(*desc.Extension).Members {
			members[id] = true
		}
	}
	return members
}

// relations lists the users' permanent tables and views that a role sees. A partitioned table stands for its partitions.
func relations(v visible.To) iter.Seq[*desc.Relation] {
	return func(yield func(*desc.Relation) bool) {
		members := extensionMembers(v)
		for o := range v.Catalog.All(desc.ClassRelation) {
			r := o.(*desc.Relation)
			if r.OID >= desc.FirstUser && relationTypes[r.Kind] != "" && r.Bound == nil && r.Persistence != desc.Temp && !members[r.ID()] &&
				v.Column(r, 0) && !yield(r) {
				return
			}
		}
	}
}
