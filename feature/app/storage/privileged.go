package storage

import (
	"net/http"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/feature/app/api"
)

// Triggers on storage.objects are written for Supabase, which tries an upload, copy or move as the client, rolls that back, and then
// writes the row as service_role.

const serviceRole = "service_role"

var errChanged = api.Errorf(http.StatusConflict, "ResourceLocked", "The object keeps being changed by other requests")

// permit holds the IDs of the existing objects that the client's policies have let it use.
type permit struct {
	ids      []any
	complete bool
}

// covers records an object during the trial. Afterwards it fails for another, which has taken that name meanwhile.
func (p *permit) covers(id any) error {
	if !p.complete {
		p.ids = append(p.ids, id)
	} else if !slices.Contains(p.ids, id) {
		return errChanged
	}
	return nil
}

// writesAsClient is true for service_role itself, and in databases of releases before 0.5, whose triggers expect the client's role.
func (r *request) writesAsClient() bool {
	db, _ := r.Catalog.Get(desc.ClassDatabase, r.Catalog.Database()).(*desc.Database)
	return r.Identity.Role.Name == serviceRole || db == nil || db.Collation == 0
}

// writePermitted runs fn as a trial of the client, and then as service_role. fn has to pass each existing object that it reads or
// changes to permit.covers, before it has any effect outside the transaction.
func (r *request) writePermitted(fn func(transaction, *permit) error) error {
	for i := 1; ; i++ {
		p := &permit{}
		run := func(tx transaction) error { return fn(tx, p) }
		if r.writesAsClient() {
			return r.transact(writing, run)
		}
		if err := r.transact(trial, run); err != nil {
			return err
		}
		p.complete = true
		if err := r.transact(privileged, run); err != errChanged || i == maxAttempts {
			return err
		}
	}
}

// rewrite is writePermitted for a change of several objects.
func (r *request) rewrite(fn func(transaction, *permit) error) error {
	return retryDeadlocks(func() error { return r.writePermitted(fn) })
}
