package node

import (
	"context"
	"crypto/rand"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/server/auth"
	"datapunk/server/auth/hba"
)

// setPassword gives the superuser the password that the node was started with. Without replace it does so only if there is none: a
// failover must not bring an old one back.
//
// It also records in the catalog that passwords are required, so that this holds after a restart, on restored copies and on the other
// nodes of a cluster, which may have neither the password nor this node's pg_hba.conf.
func (s *service) setPassword(ctx context.Context, replace bool) error {
	password, rules := s.options.Password, s.rules.Load()
	if password == "" && (rules == nil || slices.ContainsFunc(rules.List, trustsTCP)) {
		return nil
	}
	own := s.db.NewSession()
	defer own.Close()
	return alterSuperuser(ctx, s.engine.Catalog, own, func(r *desc.Role) (changed bool, err error) {
		before := *r
		if password != "" && (r.Password == "" || replace && !auth.PasswordMatches(r.Password, password)) {
			r.Password, err = auth.Verifier(r.Name, password, rand.Reader)
		}
		r.PasswordsRequired = r.PasswordsRequired || r.Password != ""
		return r.Password != before.Password || r.PasswordsRequired != before.PasswordsRequired, err
	})
}

func trustsTCP(r *hba.Rule) bool {
	return r.Kind != "local" && r.Method == "trust" && r.ClientCert == ""
}

// trustsLoopback reports whether the access rules, or their absence, may admit a TCP connection of the node's user without credentials.
func (s *service) trustsLoopback() bool {
	if rules := s.rules.Load(); rules != nil {
		return slices.ContainsFunc(rules.List, trustsTCP)
	}
	return !s.requiresPasswords(s)
}

// passwordsRecorded reports whether the catalog says that passwords are required. If it cannot be read, they are.
func (s *service) passwordsRecorded() bool {
	shared, err := s.engine.Catalog.Latest(0)
	return err != nil || shared.Role(desc.Superuser).PasswordsRequired
}

// requiresPasswords reports whether all TCP connections need a password in the absence of pg_hba.conf. s is nil while no store is open.
func (n *Node) requiresPasswords(s *service) bool {
	_, _, exposed := n.options.Addresses(false)
	return n.options.Password != "" || exposed != nil || s != nil && s.passwordsRecorded()
}

// checkExposure fails if the node listens beyond loopback with neither rules nor a password, given or recorded.
func (n *Node) checkExposure() error {
	s := n.service.Load()
	_, _, err := n.options.Addresses(n.rules.Load() != nil || s == nil || s.passwordsRecorded())
	return err
}

// Superuser returns the bootstrap superuser, unless the store is not open.
func (n *Node) Superuser() (role ext.Name, ok bool) {
	if s := n.service.Load(); s != nil {
		if shared, err := s.engine.Catalog.Latest(0); err == nil && shared.Role(desc.Superuser) != nil {
			return ext.Name{OID: desc.Superuser, Name: shared.Role(desc.Superuser).Name}, true
		}
	}
	return role, false
}

// alterSuperuser passes a copy of the bootstrap superuser to change, and commits it if that reports a change.
func alterSuperuser(ctx context.Context, catalogs *store.Store, k kv.Session, change func(*desc.Role) (bool, error)) error {
	txn := k.Begin(kv.TxnOptions{})
	defer txn.Rollback()
	w, err := catalogs.Begin(0, txn)
	if err != nil {
		return err
	}
	r := w.Snapshot().Role(desc.Superuser)
	if r == nil {
		return nil
	}
	c := *r
	if changed, err := change(&c); !changed || err != nil {
		return err
	}
	if err := w.Put(ctx, &c); err != nil {
		return err
	}
	_, err = txn.Commit(ctx)
	return err
}
