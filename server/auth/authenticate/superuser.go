package authenticate

import (
	"context"
	"io"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/server/auth"
	"datapunk/server/auth/hba"
)

// SetSuperuserPassword gives the superuser the password that the node was started with. Without replace it does so only if there is none: a
// failover must not bring an old one back.
//
// It also records in the catalog that passwords are required, so that this holds after a restart, on restored copies and on the other
// nodes of a cluster, which may have neither the password nor this node's pg_hba.conf.
func SetSuperuserPassword(ctx context.Context, db kv.DB, catalogs *store.Store, rules *hba.Rules, password string, replace bool, entropy io.Reader) error {
	if password == "" && (rules == nil || TrustsTCP(rules)) {
		return nil
	}
	own := db.NewSession()
	defer own.Close()
	return alterSuperuser(ctx, catalogs, own, func(r *desc.Role) (changed bool, err error) {
		before := *r
		if password != "" && (r.Password == "" || replace && !auth.PasswordMatches(r.Password, password)) {
			r.Password, err = auth.Verifier(r.Name, password, entropy)
		}
		r.PasswordsRequired = r.PasswordsRequired || r.Password != ""
		return r.Password != before.Password || r.PasswordsRequired != before.PasswordsRequired, err
	})
}

// TrustsTCP reports whether a rule admits TCP connections without credentials.
func TrustsTCP(rules *hba.Rules) bool {
	return slices.ContainsFunc(rules.List, func(r *hba.Rule) bool { return r.Kind != "local" && r.Method == "trust" && r.ClientCert == "" })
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
