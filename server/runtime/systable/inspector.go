package systable

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/visible"
	"datapunk/executor/distribution"
	"datapunk/server/monitor/tablestats"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/types"
)

// Inspector describes the objects that the current role may see.
type Inspector struct {
	introspect.Inspector
	env *Env
}

// NewInspector returns the Inspector of a session.
func NewInspector(env *Env) Inspector { return Inspector{introspect.New(env.Env), env} }

// hides reports whether datapunk.catalog_visibility hides an object. The methods below keep it from being found by its OID.
func (n Inspector) hides(object types.OID) bool {
	if !n.env.OwnCatalogOnly() {
		return false
	}
	snapshot, err := n.env.Catalog()
	return err != nil || !visible.To{Catalog: snapshot, Role: n.env.User.OID}.Object(object)
}

func (n Inspector) Definition(class string, object types.OID, column int, pretty bool) (string, bool, error) {
	if n.hides(object) {
		return "", false, nil
	}
	return n.Inspector.Definition(class, object, column, pretty)
}

func (n Inspector) RegOut(class string, object types.OID) (string, bool) {
	if n.hides(object) {
		return "", false
	}
	return n.Inspector.RegOut(class, object)
}

func (n Inspector) Comment(class, object types.OID, sub int32) (string, bool) {
	if n.hides(object) {
		return "", false
	}
	return n.Inspector.Comment(class, object, sub)
}

func (n Inspector) Identify(class, object types.OID, sub int32) (function.Object, bool, error) {
	if n.hides(object) {
		object = 0
	}
	return n.Inspector.Identify(class, object, sub)
}

func (n Inspector) Size(class string, object types.OID) (int64, bool) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return 0, false
	}
	size, ok := n.env.TableStats.Size(snapshot, class, object)
	if class != "relation" || !ok {
		return size, ok
	}
	// Tools derive the last ctid of a table from pg_relation_size.
	if r := snapshot.Relation(object); r.Storage != 0 && r.Source == nil &&
		(r.Kind == desc.Table || r.Kind == desc.MatView) {
		counter, err := n.env.HighestRow(r.Storage)
		if err != nil {
			return 0, false
		}
		if counter > 0 && distribution.HighestNumber(r, counter) == counter { // sparse ctids would inflate the size
			size = max(size, int64(tablestats.AddressedPages(r, counter))*tablestats.PageSize)
		}
	}
	return size, ok
}
