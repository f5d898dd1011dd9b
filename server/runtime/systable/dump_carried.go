package systable

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/ext/object"
	"datapunk/types/vector"
)

// labelQueries begin the queries by which pg_dump and pg_dumpall read the catalogs of labels.
var labelQueries = map[string]string{
	"pg_seclabel":   "SELECT label, provider, classoid, objoid, objsubid FROM pg_catalog.pg_seclabel",
	"pg_shseclabel": "SELECT provider, label FROM pg_catalog.pg_shseclabel WHERE classoid = 'pg_catalog.pg_authid'",
}

// carries reports whether a scan is that of a dump for labels.
func (t Tables) carries(rel *desc.Relation) bool {
	prefix := labelQueries[rel.Name]
	if prefix == "" || t.query == nil {
		return false
	}
	_, query := t.env.Dump()
	return strings.HasPrefix(query, prefix)
}

// withCarried adds the labels of object.Carrier.
func (t Tables) withCarried(rel *desc.Relation, labels *vector.Batch) (_ *vector.Batch, err error) {
	shared := rel.Name == "pg_shseclabel"
	if dump, _ := t.env.Dump(); t.query.carried == nil { // the view pg_seclabels scans many times
		d := object.Dump{Session: t.env.ExtensionSession, Catalog: t.snapshot, Tables: dump.Tables, Roles: shared}
		if t.query.carried, err = d.Labels(); err != nil {
			return nil, err
		}
	}
	added, err := t.env.System.Collect(rel.OID, func(rows *system.Rows) error {
		for _, l := range t.query.carried {
			if shared {
				rows.Add(l.On.OID, l.On.Class, l.Provider, l.Text)
			} else {
				rows.Add(l.On.OID, l.On.Class, l.On.Sub, l.Provider, l.Text)
			}
		}
		return nil
	})
	return joined(labels, added), err
}
