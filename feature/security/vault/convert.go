package vault

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// convertAsOwner runs convert with the privileges of the table's owner, and the caller's search path for its triggers.
func convertAsOwner(s ext.Session, c catalog.Snapshot, t *desc.Relation, before, after *rule) error {
	path := s.Setting("search_path")
	return s.As(t.Owner, func() error {
		if err := s.Env().Settings.Set("search_path", path, true); err != nil {
			return err
		}
		return unforced(s, c, t, func() error { return convert(s, c, t, before, after) })
	})
}

// unforced runs fn while a table's owner sees all of its rows.
func unforced(s ext.Session, c catalog.Snapshot, t *desc.Relation, fn func() error) error {
	if !privilege.Secured(c, t.Owner, t, false) {
		return fn()
	}
	alter := safesql.Format("ALTER TABLE %s", ext.RelationName(c, t)).String()
	if err := extsql.Run(s, alter+" NO FORCE ROW LEVEL SECURITY"); err != nil {
		return err
	}
	if err := fn(); err != nil {
		return err
	}
	return extsql.Run(s, alter+" FORCE ROW LEVEL SECURITY")
}

// convert writes a column's plaintext, which the trigger encrypts if there is a new rule. A restored table has ciphertext already.
func convert(s ext.Session, c catalog.Snapshot, t *desc.Relation, before, after *rule) error {
	if err := extsql.NeedReadCommitted(s, "changing the encryption of a column"); err != nil {
		return err
	}
	table, name := ext.QualifiedName(c, t), ext.QuoteName(cmp.Or(before, after).column)
	plain, where := name, " WHERE NOT vault.is_encrypted("+name+")"
	if before != nil {
		plain, where = "CASE WHEN vault.is_encrypted("+name+") THEN "+before.decryption()+" ELSE "+name+" END", " WHERE "+name+" IS NOT NULL"
	}
	values, err := s.Run(ext.Query{SQL: "SELECT FROM " + table + where})
	if err != nil || values == 0 {
		return err
	}
	changed, err := s.Run(ext.Query{SQL: "UPDATE " + table + " SET " + name + " = " + plain + where})
	if err != nil {
		return err
	}
	if changed != values {
		return notConverted(t)
	}
	if before != nil {
		if err := checkConverted(s, t, table, name, after); err != nil {
			return err
		}
	}
	return extsql.Run(s, "ANALYZE "+table) // the statistics have samples of the old values
}

func notConverted(t *desc.Relation) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "could not convert all rows of \"%s\"", t.Name).
		WithDetail("A trigger or a rule keeps its owner from updating them.")
}

// checkConverted fails if a trigger has put an old ciphertext back, which would be lost with the old key.
func checkConverted(s ext.Session, t *desc.Relation, table, column string, after *rule) error {
	if after == nil {
		left, err := s.Run(ext.Query{SQL: "SELECT FROM " + table + " WHERE vault.is_encrypted(" + column + ") LIMIT 1"})
		if left > 0 {
			return notConverted(t)
		}
		return err
	}
	name, ids := ext.QuoteLiteral(after.key), map[string]string{}
	if after.keyColumn != "" {
		name = ext.QuoteName(after.keyColumn)
	}
	// The decryption checks the associated columns.
	sql := "SELECT " + column + ", " + name + ", " + after.decryption() + " FROM " + table + " WHERE " + column + " IS NOT NULL"
	if _, err := s.Run(ext.Query{SQL: sql, Each: func(r ext.Row) error {
		value, isBinary := r[0].([]byte)
		if !isBinary {
			value = []byte(r.Text(0))
		}
		e := parseEnvelope(value)
		if e == nil || cmp.Or(ids[r.Text(1)], e.key) != e.key {
			return notConverted(t)
		} else if r.Text(1) != e.key {
			ids[r.Text(1)] = e.key
		}
		return nil
	}}); err != nil {
		return err
	}
	for name, id := range ids {
		if k, err := findKey(s, name, t.Owner); err != nil || k.id != id {
			return cmp.Or(err, notConverted(t))
		}
	}
	return nil
}
