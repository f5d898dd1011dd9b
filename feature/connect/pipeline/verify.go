package pipeline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

var verifyFunction = ext.BuiltinFunction{OID: 15548, Name: "verify_pipeline", Grantee: ext.Public, Impl: ext.SetFunction(verify),
	Comment:    "Compares the tables of a running pipeline with their sources, at one position of the log.",
	Parameters: []ext.Parameter{nameParameter, tableParameter},
	Columns: []ext.Column{
		{Name: "source", Type: ext.Regclass, Comment: "The foreign table."},
		{Name: "target", Type: ext.Regclass, Comment: "Its target."},
		{Name: "equal", Type: types.BoolType, Comment: "Whether they agree."},
		{Name: "source_rows", Type: types.Int8, Comment: "The source's rows, after the transform."},
		{Name: "target_rows", Type: types.Int8, Comment: "The target's rows, within its scope."},
		{Name: "unfit_rows", Type: types.Int8, Comment: "Further rows of the source, whose values do not fit the target."},
		{Name: "differences", Type: types.JSONB, Comment: "The first 100 key ranges whose checksums differ."}}}

// verification asks a worker for snapshots of both sides at one position. The worker goes on while the caller compares them.
type verification struct {
	host   ext.Host
	login  ext.Login
	done   chan error
	caller context.Context // ends when nobody waits any longer

	snapshot fdw.Snapshot
	members  []*member // with their states at its position
	conn     ext.Conn  // the owner's, in a repeatable read transaction
}

// verifiers has a channel to each worker of the node that follows a database.
type verifiers struct{ workers sync.Map }

type workerKey struct {
	database    types.OID
	id, version int64
}

// nodeState is what the extension keeps in a node's memory.
type nodeState struct {
	verifiers verifiers
	probes    probeCache
}

func start(ext.Host) (any, error) { return &nodeState{}, nil }

func stateOf(s ext.Session) *nodeState {
	state, _ := s.Host().State(extension) // start cannot fail
	return state.(*nodeState)
}

func verifiersOf(s ext.Session) *verifiers { return &stateOf(s).verifiers }

func (v *verifiers) register(s ext.Session, p *pipeline) (_ <-chan *verification, unregister func()) {
	key, requests := workerKey{s.Database().OID, p.id, p.version}, make(chan *verification)
	v.workers.Store(key, requests)
	return requests, func() { v.workers.CompareAndDelete(key, requests) }
}

// handOver is called when the worker's transaction has ended at the position of the snapshot.
func (v *verification) handOver(ctx context.Context, x *streamSource, err error) {
	if err == nil && x.retired { // the snapshot has a table that the pipeline no longer follows
		err = errChanged
	}
	if err == nil {
		v.conn, err = ext.ConnectWorker(ctx, v.host, v.login)
	}
	if err == nil {
		_, err = v.conn.Exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SELECT")
	}
	if err == nil {
		err = v.conn.Do(ctx, x.applySettings)
	}
	if err == nil {
		err = v.conn.Do(ctx, func(s ext.Session) (err error) {
			if v.members, err = x.pipeline.members(s); err == nil && len(v.members) != len(x.all) {
				return errChanged
			}
			return err
		})
	}
	v.reply(err)
}

func (v *verification) reply(err error) {
	select {
	case v.done <- err:
	case <-v.caller.Done():
		v.close()
	}
}

func (v *verification) close() {
	if v.snapshot != nil {
		v.snapshot.Close()
	}
	if v.conn != nil {
		v.conn.Close()
	}
}

func verify(s ext.Session, args ext.Row) ([]ext.Row, error) {
	if engine.SessionOf(s).Uncommitted() { // the worker could wait for its locks
		return nil, pgerr.New(pgerr.ActiveSqlTransaction, "a pipeline cannot be verified in a transaction that has written")
	} else if s.Setting("transaction_read_only") == "on" {
		return nil, pgerr.New(pgerr.ReadOnlySqlTransaction, "a pipeline cannot be verified in a read-only transaction")
	}
	if _, err := ext.SystemIfInstalled(s, extension, "DELETE FROM datapunk_pipeline.pipelines WHERE false"); err != nil { // moves it to the primary
		return nil, err
	}
	const attempts = 3 // for a source whose snapshot may be ahead of its position
	for attempt, deadline := 1, s.Host().Now().Add(migrationWait); ; {
		rows, again, err := verifyOnce(s, args)
		if errors.Is(err, errChanged) && s.Host().Now().Before(deadline) && s.Host().Sleep(s.Context(), 100*time.Millisecond) {
			continue
		} else if attempt++; !again || err != nil && !errors.Is(err, errChanged) || attempt > attempts {
			return rows, err
		}
	}
}

// migrationWait is how long a verification starts again while the pipeline restarts, as it may for each table that it has to copy.
const migrationWait = time.Minute

func verifyOnce(s ext.Session, args ext.Row) (rows []ext.Row, again bool, err error) {
	caller, abandon := context.WithCancel(function.Pinned(s.Context()))
	defer abandon()
	v := &verification{host: s.Host(), done: make(chan error), caller: caller}
	var members []*member
	var chosen []int
	for sent := false; !sent; {
		if members, err = verifiable(s, args.Text(0)); err == nil {
			_, err = named(s, members, args[1])
		}
		if err = cmp.Or(err, s.Context().Err()); err != nil {
			return nil, false, err
		}
		sent = v.send(s, members[0].pipeline)
	}
	select {
	case err = <-v.done:
		defer v.close()
	case <-s.Context().Done():
		err = s.Context().Err()
	}
	if err != nil {
		return nil, true, err
	}
	var verified []*member
	err = v.conn.Do(s.Context(), func(s ext.Session) error {
		members = active(v.members)
		if chosen, err = named(s, members, args[1]); pgerr.Is(err, pgerr.UndefinedObject) {
			return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "that table is suspended").WithHint("datapunk.pipeline_tables has the reason.")
		} else if err != nil {
			return err
		}
		for _, i := range chosen {
			verified = append(verified, members[i])
		}
		rows, err = v.compare(s, members, chosen)
		return err
	})
	if err != nil {
		return nil, errors.Is(err, errChanged), err
	}
	var equal []bool
	for k, row := range rows {
		again, equal = again || !row.Bool(2) && v.snapshot.Table(chosen[k]).Replays, append(equal, row.Bool(2))
	}
	return rows, again, recordVerification(s, verified, equal)
}

// verifiable returns the tables of a pipeline that is running, and that the current role may verify.
func verifiable(s ext.Session, name string) ([]*member, error) {
	p, err := find(s, name)
	if err != nil {
		return nil, err
	}
	members, err := p.members(s)
	if err == nil {
		_, err = changeSource(s, members)
	}
	if err != nil {
		return nil, err
	}
	rows, err := pipelineRows(s, nil)
	if i := slices.IndexFunc(rows, func(r ext.Row) bool { return r.Text(0) == name }); i >= 0 && rows[i].Text(4) != "running" {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "pipeline \"%s\" is %s", name, rows[i].Text(4)).WithDetail("%s", rows[i].Text(12))
	}
	return members, err
}

// send offers the request to a pipeline's worker for a moment.
func (v *verification) send(s ext.Session, p *pipeline) bool {
	owner, _ := s.Env().Names.RoleName(p.owner)
	v.login = ext.Login{Database: s.Database().Name, Role: owner, Application: "verification of " + p.name}
	worker, _ := verifiersOf(s).workers.Load(workerKey{s.Database().OID, p.id, p.version})
	requests, _ := worker.(chan *verification)
	ctx, cancel := context.WithTimeout(s.Context(), time.Second/4)
	defer cancel()
	select {
	case requests <- v:
		return true
	case <-ctx.Done():
		return false
	}
}

func (v *verification) compare(s ext.Session, members []*member, chosen []int) (rows []ext.Row, err error) {
	relations, err := sourceRelations(s, members)
	if err != nil {
		return nil, err
	}
	described := make([]*record.Table, len(members))
	for i := range members {
		described[i] = v.snapshot.Table(i)
	}
	a, _, err := newApplier(s, members, relations, described)
	if err != nil {
		return nil, err
	}
	defer a.Close()
	for _, i := range chosen {
		c, err := a.Compare(described[i], func() ([]record.Record, error) { return v.snapshot.Read(s.Context(), i, 4*vector.Size) })
		if err != nil {
			return nil, err
		}
		differences, _ := json.Marshal(c.Differences) // every field has an encoding
		rows = append(rows, ext.Row{members[i].source, members[i].target, c.Equal(), c.SourceRows, c.TargetRows, c.Unfit, ext.NullIf(string(differences), "null")})
	}
	return rows, nil
}
