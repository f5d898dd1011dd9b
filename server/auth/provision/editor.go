package provision

import (
	"encoding/json"
	"maps"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// Editor changes roles by ordinary statements of the bootstrap superuser, so that auditing and password rules apply.
type Editor struct {
	// Catalog includes the changes so far.
	Catalog catalog.Snapshot
	// Report, if not nil, is called after each statement of Run.
	Report func(role, statement string)

	session ext.Session
}

// Edit calls fn in the session's transaction. Such transactions run one at a time. The caller has to check privileges.
func Edit(s ext.Session, fn func(*Editor) error) error {
	if s.Setting("transaction_read_only") == "on" {
		return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot change roles in a read-only transaction")
	}
	lock := append(kv.StoragePrefix(nil, store.Storage), provider...) // never written
	if err := s.Store().LockRow(s.Context(), lock, kv.Exclusive, kv.Wait{}); err != nil {
		return err
	}
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	return s.As(desc.Superuser, func() error { return fn(&Editor{Catalog: c, session: s}) })
}

func (e *Editor) exec(statement string) (err error) {
	if _, err = e.session.Run(ext.Query{SQL: statement}); err == nil {
		e.Catalog, err = e.session.Catalog()
	}
	return err
}

// Run runs a statement about a role.
func (e *Editor) Run(role, statement string) error {
	err := e.exec(statement)
	if err == nil && e.Report != nil {
		e.Report(role, statement)
	}
	return err
}

// Alter runs ALTER ROLE. clause is SQL.
func (e *Editor) Alter(role, clause string) error {
	return e.Run(role, "ALTER ROLE "+ext.QuoteName(role)+" "+clause)
}

// Create creates a role with a record. options are SQL.
func (e *Editor) Create(role, options string, r Record) error {
	if err := CheckName(role); err != nil {
		return err
	}
	if err := e.Run(role, "CREATE ROLE "+ext.QuoteName(role)+" "+options); err != nil {
		return err
	}
	return e.Save(role, r)
}

// Save replaces a role's record.
func (e *Editor) Save(role string, r Record) error {
	maps.DeleteFunc(r.Grants, func(_ string, roles []string) bool { return len(roles) == 0 })
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	value := "NULL"
	if string(text) != "{}" {
		value = ext.QuoteLiteral(string(text))
	}
	return e.exec("SECURITY LABEL FOR " + provider + " ON ROLE " + ext.QuoteName(role) + " IS " + value)
}

// Drop drops a role. If objects or privileges depend on it, it only loses LOGIN and the memberships that its owner has granted.
func (e *Editor) Drop(r Role) (dropped bool, err error) {
	err = e.session.Try(func() error { return e.Run(r.Name, "DROP ROLE "+ext.QuoteName(r.Name)) })
	if err == nil || pgerr.Of(err).Code != pgerr.DependentObjectsStillExist {
		return err == nil, err
	}
	if e.Catalog, err = e.session.Catalog(); err == nil && r.Login {
		err = e.Alter(r.Name, "NOLOGIN")
	}
	if err != nil {
		return false, err
	}
	return false, e.SetMemberships(Memberships{Member: r.OID, Source: r.Record.Owner})
}
