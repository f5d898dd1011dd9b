package lineage

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/internal/retry"
	"datapunk/kv"
)

// eventDatabase takes the place of a database in the keys of pending events, which are stored to outlast a restart or a failover.
const eventDatabase = 0

type storedEvent struct {
	At       time.Time       `json:"at"`
	Database string          `json:"database"`
	Role     string          `json:"role"`
	Job      string          `json:"job"`
	Body     json.RawMessage `json:"body"`
}

// save stores an event in the session's transaction, if it has a receiver.
func (e *event) save(s ext.Session) error {
	if s.Host().Setting(urlSetting) == "" {
		return nil
	}
	value, err := json.Marshal(storedEvent{e.at, e.database, e.role, e.job, e.body})
	if err != nil {
		return err
	}
	digest := sha256.Sum256(value)
	e.key = append(binary.BigEndian.AppendUint64(prefix(eventDatabase), uint64(s.Host().Now().UnixNano())), digest[:8]...)
	if err := s.Store().LockRow(s.Context(), e.key, kv.Exclusive, kv.Wait{}); err != nil {
		return err
	}
	return s.Store().Put(e.key, value)
}

func inAnyDatabase(ctx context.Context, h ext.Host, fn func(ext.Session) error) error {
	databases := h.Monitor().Databases()
	if len(databases) == 0 {
		return errors.New("no database accepts connections")
	}
	return ext.WithSession(ctx, h, ext.Login{Database: databases[0], Application: "lineage sender"}, fn)
}

// deleteFinished removes the stored copies of events that are no longer pending.
func (n *state) deleteFinished() {
	n.mu.Lock()
	keys := n.finished
	n.finished = nil
	n.mu.Unlock()
	if keys == nil {
		return
	}
	if err := inAnyDatabase(n.ctx, n.host, func(s ext.Session) error { return deleteKeys(s, keys) }); err != nil && n.ctx.Err() == nil {
		n.host.Logf("could not remove %d OpenLineage events, which will be sent again after a restart: %v", len(keys), err)
	}
}

// resumeDelivery queues the stored events when a node starts to take writes.
func resumeDelivery(ctx context.Context, h ext.Host) {
	for failures := 0; h.Setting(urlSetting) != "" && ctx.Err() == nil; failures++ {
		err := inAnyDatabase(ctx, h, func(s ext.Session) error { return stateOf(h).loadEvents(ctx, s) })
		if err == nil || !h.Sleep(ctx, retry.Default.Delay(failures)) {
			return
		}
		h.Logf("could not read the pending OpenLineage events: %v", err)
	}
}

func (n *state) loadEvents(ctx context.Context, s ext.Session) error {
	if n.host == nil || s.Env().Activity.IsFollower() { // the store is closing, or the node follows
		return nil
	}
	n.committed(ctx, &commit{}) // gives the workers their context
	return scan(s, prefix(eventDatabase), func(key, value []byte) error {
		var e storedEvent
		if err := json.Unmarshal(value, &e); err != nil {
			return err
		}
		n.enqueue(&event{key: slices.Clone(key), at: e.At, database: e.Database, role: e.Role, job: e.Job, body: e.Body})
		return nil
	})
}
