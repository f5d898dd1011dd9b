// Package twophase stores the state of prepared transactions, and implements COMMIT PREPARED and ROLLBACK PREPARED (decision 009).
package twophase

import (
	"context"
	"encoding/json"
	"errors"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/tally"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/monitor/tablestats"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Tally *tally.Session
}

// State is stored with a prepared transaction, for the work that its session would have done at commit.
type State struct {
	Owner    types.OID          `json:"owner"`
	Database types.OID          `json:"db"`
	At       datetime.Timestamp `json:"at"`
	Catalog  json.RawMessage    `json:"catalog,omitempty"` // catalog.Writer.Changes
	Rows     []RowDelta         `json:"rows,omitempty"`
}

// RowDelta is the change in a table's row count.
type RowDelta struct {
	Storage uint32 `json:"storage"`
	Rows    int64  `json:"rows"`
	Changed int64  `json:"changed"`
}

// Finish runs COMMIT PREPARED and ROLLBACK PREPARED.
func Finish(ctx context.Context, env *Env, counts *tablestats.RowCounts, n *pg.TransactionStmt) (string, error) {
	tag, commit := "COMMIT PREPARED", n.Kind == pg.TransactionStmtKind_TRANS_STMT_COMMIT_PREPARED
	if !commit {
		tag = "ROLLBACK PREPARED"
	}
	if err := env.PreventOnStandby(tag); err != nil {
		return "", err
	}
	if err := env.PreventInBlock(tag); err != nil {
		return "", err
	}
	missing := pgerr.Newf(pgerr.UndefinedObject, "prepared transaction with identifier \"%s\" does not exist", n.Gid)
	x, state, err := find(env.DB, n.Gid)
	switch {
	case err != nil:
		return "", err
	case x == 0:
		return "", missing
	case state.Owner != env.User.OID && !env.Superuser():
		return "", pgerr.New(pgerr.InsufficientPrivilege, "permission denied to finish prepared transaction").
			WithHint("Must be superuser or the user that prepared the transaction.")
	case state.Database != env.Database.OID:
		return "", pgerr.New(pgerr.FeatureNotSupported, "prepared transaction belongs to another database").
			WithHint("Connect to the database where the transaction was prepared to finish it.")
	}
	if commit {
		err = commitPrepared(ctx, env, counts, x, state)
	} else {
		err = env.DB.RollbackPrepared(ctx, x)
	}
	switch {
	case errors.Is(err, kv.ErrNotPrepared): // somebody else was faster
		return "", missing
	case errors.Is(err, kv.ErrPreparedBusy):
		return "", pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "prepared transaction with identifier \"%s\" is busy", n.Gid)
	case err != nil:
		return "", err
	case commit:
		env.Tally.End(true, setting.TrackCounts.In(env), 0)
	default:
		env.Tally.End(false, setting.TrackCounts.In(env), 0)
	}
	return tag, nil
}

// commitPrepared commits a prepared transaction and does what its session would have done.
func commitPrepared(ctx context.Context, env *Env, counts *tablestats.RowCounts, x kv.XID, state *State) error {
	publish, err := env.Catalogs.Publisher(state.Catalog)
	if err != nil {
		return err
	}
	if _, err := env.DB.CommitPrepared(ctx, x, publish); err != nil {
		return err
	}
	for _, r := range state.Rows {
		counts.Add(r.Storage, r.Rows, r.Changed)
	}
	if db, ok := kv.As[kv.Replicated](env.DB); ok && setting.SynchronousCommit.In(env) == "remote_apply" {
		return db.AwaitRemoteApply()
	}
	return nil
}

// find finds a prepared transaction by its name; 0 if there is none.
func find(db kv.DB, name string) (kv.XID, *State, error) {
	for _, p := range db.Prepared() {
		if p.Name == name {
			state, err := decode(p)
			return p.XID, state, err
		}
	}
	return 0, nil, nil
}

func decode(p kv.Prepared) (*State, error) {
	state := &State{}
	if err := json.Unmarshal(p.Note, state); err != nil {
		return nil, pgerr.Newf(pgerr.DataCorrupted, "prepared transaction \"%s\": %v", p.Name, err)
	}
	return state, nil
}

// Count counts the prepared transactions of a database.
func Count(db kv.DB, database types.OID) (n int) {
	for _, p := range db.Prepared() {
		if state, err := decode(p); err != nil || state.Database == database {
			n++
		}
	}
	return n
}

// Rows implements pg_prepared_xact.
func Rows(db kv.DB) (list [][]any, err error) {
	for _, p := range db.Prepared() {
		state, err := decode(p)
		if err != nil {
			return nil, err
		}
		list = append(list, []any{int64(uint32(p.XID)), p.Name, int64(state.At), state.Owner, state.Database})
	}
	return list, nil
}
