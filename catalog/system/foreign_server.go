package system

import "datapunk/catalog/desc"

// foreignTables are pg_foreign_data_wrapper, pg_foreign_server, pg_user_mapping and pg_foreign_table.
func foreignTables() []Table {
	return []Table{{Name: "pg_foreign_data_wrapper", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassForeignWrapper) {
			w := o.(*desc.ForeignWrapper)
			r.Add(w.OID, w.Name, w.Owner, w.Handler, w.Validator, aclOf(s, w.Grants), w.Options)
		}
	}}, {Name: "pg_foreign_server", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassForeignServer) {
			f := o.(*desc.ForeignServer)
			r.Add(f.OID, f.Name, f.Owner, f.Wrapper, orNull(f.Type), orNull(f.Version), aclOf(s, f.Grants), f.Options)
		}
	}}, {Name: "pg_user_mapping", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassUserMapping) {
			m := o.(*desc.UserMapping)
			r.Add(m.OID, m.Role, m.Server, m.Options)
		}
	}}, relations("pg_foreign_table", "ftrelid", func(r *Rows, _ *Source, c *desc.Relation) {
		if c.Source != nil {
			r.Add(c.OID, c.Source.Server, c.Source.Options)
		}
	})}
}
