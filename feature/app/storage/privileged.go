package storage

import (
	"fmt"
	"hash/crc32"
	"math"
	"net/http"
	"slices"

	"datapunk/feature/app/api"
)

// Triggers on storage.objects are written for Supabase, which tries an upload, copy or move as the client, rolls that back, and then
// writes the row as service_role.

const serviceRole = "service_role"

var (
	errChanged = api.Errorf(http.StatusConflict, "ResourceLocked", "The object keeps being changed by other requests")
	errRenamed = api.Errorf(http.StatusForbidden, "AccessDenied", "A trigger gives the object another name for service_role than for the client")
)

// permit holds what the client's policies have allowed in the trial. It is nil if no privileged transaction follows.
type permit struct {
	facts    []string
	complete bool
}

// covers records a fact during the trial. Afterwards it returns refusal for any other.
func (p *permit) covers(refusal error, values ...any) error {
	if p == nil {
		return nil
	}
	if fact := fmt.Sprintf("%#v", values); !p.complete {
		p.facts = append(p.facts, fact)
	} else if !slices.Contains(p.facts, fact) {
		return refusal
	}
	return nil
}

// coversOld locks the object that is about to be changed. It fails if another has taken the name since the trial, or the owner has changed.
func (p *permit) coversOld(tx transaction, bucket, name string) error {
	if p == nil {
		return nil
	}
	rows, _, err := tx.asAdmin("SELECT id, owner, owner_id FROM storage.objects WHERE bucket_id = $1 AND name = $2 FOR NO KEY UPDATE", bucket, name)
	if len(rows) == 0 {
		return err
	}
	return p.covers(errChanged, rows[0]...)
}

// coversNew fails if triggers have put the written row elsewhere than where the policies have seen it.
func (p *permit) coversNew(tx transaction, id any) error {
	if p == nil {
		return nil
	}
	rows, _, err := tx.asAdmin("SELECT bucket_id, name FROM storage.objects WHERE id = $1::uuid", id)
	if len(rows) == 0 {
		return err
	}
	return p.covers(errRenamed, rows[0]...)
}

// writePermitted runs fn as a trial of the client, and then as service_role. fn has to pass each object that it reads or writes to the
// permit, before it has any effect outside the transaction.
func (r *request) writePermitted(bucket, name string, fn func(transaction, *permit) error) error {
	if r.Identity.Role.Name == serviceRole {
		return r.transact(writing, func(tx transaction) error { return fn(tx, nil) })
	}
	turn := r.node.turns[crc32.ChecksumIEEE([]byte(r.Database+"/"+bucket+"/"+name))%uint32(len(r.node.turns))]
	attempt := func(share int64) error {
		if err := turn.Acquire(r.ctx, share); err != nil {
			return err
		}
		defer turn.Release(share)
		p := &permit{}
		run := func(tx transaction) error { return fn(tx, p) }
		if err := r.transact(trial, run); err != nil {
			return err
		}
		p.complete = true
		return r.transact(privileged, run)
	}
	err := attempt(1)
	for i := 1; err == errChanged && i < maxAttempts; i++ {
		err = attempt(wholeTurn)
	}
	return err
}

// wholeTurn keeps other clients from an object, so that they cannot overtake a repeated attempt again.
const wholeTurn = math.MaxInt32

// rewrite is writePermitted for a change of several objects.
func (r *request) rewrite(bucket, name string, fn func(transaction, *permit) error) error {
	return retryDeadlocks(func() error { return r.writePermitted(bucket, name, fn) })
}
