package replication

import (
	"context"
	"encoding/binary"
	"strings"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/store"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/types"
)

// A replication origin identifies a server whose transactions are applied here. Its progress is a row that those transactions write,
// so both are atomic.

// sessionOrigin is the session's origin, and the remote commit that its transaction applies.
type sessionOrigin struct {
	origin *desc.Origin // nil for local commits
	end    kv.Position  // 0: it is not known
	time   int64
}

// origins tracks which session has set up each origin.
type origins struct {
	sync.Mutex
	by map[types.OID]int32
}

func progressKey(origin types.OID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, store.OriginStorage), uint32(origin))
}

// originFunction runs the functions pg_replication_origin_…, and reports whether source is one.
func (b *Backend) originFunction(ctx context.Context, source string, args arguments) (rows [][]any, is bool, err error) {
	if source == "pg_show_replication_origin_status" {
		rows, err = b.originRows(ctx)
		return rows, true, err
	}
	what, is := strings.CutPrefix(source, "pg_replication_origin_")
	if !is {
		return nil, false, nil
	}
	var result any
	switch what {
	case "create":
		if name := args.text(0); strings.HasPrefix(name, "pg_") {
			err = pgerr.Newf(pgerr.ReservedName, "replication origin name \"%s\" is reserved", name).WithDetail("Origin names starting with \"pg_\" are reserved.")
		} else {
			result, err = b.createOrigin(ctx, name)
		}
	case "session_is_setup":
		result = b.origin.origin != nil
	case "xact_reset":
		b.SetOriginCommit(0, 0)
	case "session_reset", "session_progress", "xact_setup":
		result, err = b.sessionOriginFunction(ctx, what, args)
	default:
		result, err = b.namedOriginFunction(ctx, what, args)
	}
	return oneRow(result), true, err
}

// sessionOriginFunction runs the functions that are about the session's origin.
func (b *Backend) sessionOriginFunction(ctx context.Context, what string, args arguments) (any, error) {
	switch {
	case b.origin.origin == nil:
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "no replication origin is configured")
	case what == "session_progress":
		return b.progressValue(ctx, b.origin.origin, args.flag(0))
	case what == "xact_setup":
		b.SetOriginCommit(args.position(0), args[1].(int64))
	default:
		b.ResetOrigin()
	}
	return nil, nil
}

// namedOriginFunction runs the functions whose first argument names an origin.
func (b *Backend) namedOriginFunction(ctx context.Context, what string, args arguments) (any, error) {
	o, err := b.findOrigin(args.text(0))
	switch {
	case err != nil, o == nil && what == "oid":
		return nil, err
	case o == nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "replication origin \"%s\" does not exist", args[0])
	case what == "oid":
		return o.OID, nil
	case what == "progress":
		return b.progressValue(ctx, o, args.flag(1))
	case what == "session_setup":
		if t := shard.Of(b.env.Txn); t.Remote() && !t.Options().Observes { // only the leader knows which origins are in use
			return nil, shard.ErrNeedsLeader("using replication origins")
		}
		return nil, b.setupOrigin(o)
	case what == "drop":
		return nil, b.dropOrigin(ctx, o)
	}
	if pid := b.node.origins.holder(o); pid != 0 {
		return nil, originInUse(o, pid)
	}
	return nil, b.setProgress(ctx, o, args.position(1))
}

func (b *Backend) findOrigin(name string) (*desc.Origin, error) {
	snapshot, err := b.env.Catalog()
	if err != nil {
		return nil, err
	}
	o, _ := snapshot.Find(desc.Lookup{Class: desc.ClassOrigin, Name: name}).(*desc.Origin)
	return o, nil
}

// createOrigin creates an origin with the lowest free ID.
func (b *Backend) createOrigin(ctx context.Context, name string) (types.OID, error) {
	if b.env.ReadOnly {
		return 0, notReadOnly("pg_replication_origin_create()")
	}
	w, err := b.env.CatalogWriter()
	if err == nil {
		err = w.Lock(ctx, desc.ID{Class: desc.ClassOrigin}) // no origin has OID 0, so this lock covers all of them
	}
	if err != nil {
		return 0, err
	}
	o := &desc.Origin{OID: 1, Name: name}
	if w.Snapshot().Find(o.Lookup()) != nil {
		return 0, pgerr.New(pgerr.UniqueViolation, "duplicate key value violates unique constraint \"pg_replication_origin_roname_index\"").
			WithDetail("Key (roname)=(%s) already exists.", name)
	}
	for w.Snapshot().Get(desc.ClassOrigin, o.OID) != nil {
		o.OID++
	}
	return o.OID, w.Put(ctx, o)
}

func (b *Backend) dropOrigin(ctx context.Context, o *desc.Origin) error {
	if pid := b.node.origins.holder(o); pid != 0 {
		return pgerr.Newf(pgerr.ObjectInUse, "could not drop replication origin with ID %d, in use by PID %d", o.OID, pid)
	}
	w, err := b.env.CatalogWriter()
	if err == nil {
		err = b.setProgress(ctx, o, 0)
	}
	if err != nil {
		return err
	}
	return w.Delete(ctx, o.ID())
}

func (r *origins) holder(o *desc.Origin) int32 {
	r.Lock()
	defer r.Unlock()
	return r.by[o.OID]
}

func originInUse(o *desc.Origin, pid int32) error {
	return pgerr.Newf(pgerr.ObjectInUse, "replication origin with ID %d is already active for PID %d", o.OID, pid)
}

// setupOrigin implements pg_replication_origin_session_setup.
func (b *Backend) setupOrigin(o *desc.Origin) error {
	if b.origin.origin != nil {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot setup replication origin when one is already setup")
	}
	r := &b.node.origins
	r.Lock()
	defer r.Unlock()
	if pid := r.by[o.OID]; pid != 0 {
		return originInUse(o, pid)
	}
	if r.by == nil {
		r.by = map[types.OID]int32{}
	}
	r.by[o.OID], b.origin = b.env.PID, sessionOrigin{origin: o}
	return nil
}

// ResetOrigin releases the session's origin, if it has one.
func (b *Backend) ResetOrigin() {
	if o, r := b.origin.origin, &b.node.origins; o != nil {
		r.Lock()
		defer r.Unlock()
		delete(r.by, o.OID)
		b.origin = sessionOrigin{}
	}
}

// SetOriginCommit sets the LSN and time of the remote commit that the transaction applies.
func (b *Backend) SetOriginCommit(end kv.Position, time int64) {
	b.origin.end, b.origin.time = end, time
}

// PreCommit records the origin and its progress in a transaction that has written.
func (b *Backend) PreCommit(ctx context.Context) error {
	r := &b.origin
	if r.origin == nil || b.env.Txn.Assigned() == 0 {
		return nil
	}
	if r.end != 0 {
		if err := b.setProgress(ctx, r.origin, r.end); err != nil {
			return err
		}
	}
	return b.env.Txn.Note((&note.Origin{Name: r.origin.Name, Position: r.end, Time: r.time}).Note(), false)
}

// setProgress stores an origin's remote and local LSN. 0 removes the row.
func (b *Backend) setProgress(ctx context.Context, o *desc.Origin, remote kv.Position) error {
	if b.env.ReadOnly {
		return notReadOnly("a change of a replication origin")
	}
	key := progressKey(o.OID)
	if err := b.env.Txn.LockRow(ctx, key, kv.Exclusive, kv.Wait{}); err != nil {
		return err
	}
	if remote == 0 {
		return b.env.Txn.Delete(key, nil)
	}
	local, _ := b.node.DB.Stream().Ends()
	return b.env.Txn.Put(key, binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(remote)), uint64(local)))
}

// originProgress reads what setProgress wrote.
func (b *Backend) originProgress(ctx context.Context, o *desc.Origin) (remote, local kv.Position, err error) {
	row, err := b.env.Txn.Latest(ctx, progressKey(o.OID))
	if err != nil || len(row.Value) != 16 {
		return 0, 0, err
	}
	return kv.Position(binary.BigEndian.Uint64(row.Value)), kv.Position(binary.BigEndian.Uint64(row.Value[8:])), nil
}

// progressValue returns an origin's remote LSN. flush makes it durable first.
func (b *Backend) progressValue(ctx context.Context, o *desc.Origin, flush bool) (any, error) {
	remote, _, err := b.originProgress(ctx, o)
	if err == nil && flush {
		_, err = b.streamEnd()
	}
	return lsn(remote), err
}

// originRows implements pg_show_replication_origin_status.
func (b *Backend) originRows(ctx context.Context) (rows [][]any, err error) {
	snapshot, err := b.env.Catalog()
	if err != nil {
		return nil, err
	}
	for x := range snapshot.All(desc.ClassOrigin) {
		o := x.(*desc.Origin)
		remote, local, err := b.originProgress(ctx, o)
		if err != nil {
			return nil, err
		}
		if remote != 0 || b.node.origins.holder(o) != 0 {
			rows = append(rows, []any{o.OID, o.Name, int64(remote), int64(local)})
		}
	}
	return rows, nil
}
