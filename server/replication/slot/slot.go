// Package slot manages the node's replication slots. A slot retains the change stream from a position, for one database and
// output plugin.
//
// Invariants:
//
//	L1  Only one session uses a slot at a time. A temporary slot belongs to its session until that ends or fails.
//	L2  A slot's consumer never needs the commits before the slot's position again.
package slot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// holdPrefix sets the names of slots apart from those of other holds.
const holdPrefix = kv.SlotHoldPrefix

// Definition has a slot's parameters. It is stored as the note of the slot's hold.
type Definition struct {
	Plugin    string    `json:"plugin"`
	Database  types.OID `json:"database"`
	Temporary bool      `json:"temporary,omitempty"`
	Failover  bool      `json:"failover,omitempty"` // as requested; every permanent slot survives a change of leader
}

// Slot is a snapshot of a slot's state.
type Slot struct {
	Definition
	Name     string
	Position kv.Position
	Lost     bool               // the stream that it needs is gone
	User     int32              // the PID of the session that has acquired it, or 0
	Released datetime.Timestamp // when it was last released, or loaded
	Totals   Totals
}

// Totals has the decoding statistics of a slot.
type Totals struct {
	Transactions, Bytes int64
	Reset               int64 // when, in µs since 2000; 0: never
}

// Slots manages the replication slots of a node.
type Slots struct {
	stream kv.Stream
	most   int
	now    func() datetime.Timestamp

	mu    sync.Mutex
	slots map[string]*Slot // without Position and Lost, which the stream knows
	freed chan struct{}    // closed when a slot is released
}

// New returns a manager for at most most slots on a stream. It is empty until Load is called.
func New(stream kv.Stream, most int, now func() datetime.Timestamp) *Slots {
	return &Slots{stream: stream, most: most, now: now, slots: map[string]*Slot{}, freed: make(chan struct{})}
}

// Load loads the slots at startup, or when the node becomes the leader. It drops temporary slots, whose sessions are gone.
func (s *Slots) Load() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.stream.Holds() {
		name, ours := strings.CutPrefix(h.Name, holdPrefix)
		if !ours {
			continue
		}
		slot := &Slot{Name: name, Released: s.now()}
		if err := json.Unmarshal(h.Note, &slot.Definition); err != nil {
			return fmt.Errorf("%w: replication slot %s: %v", kv.ErrCorrupt, name, err)
		}
		if !slot.Temporary {
			s.slots[name] = slot
		} else if err := s.stream.Release(h.Name); err != nil {
			return err
		}
	}
	return nil
}

// Check returns an error if there are more slots than max_replication_slots allows.
func (s *Slots) Check() error {
	if n := len(s.List()); n > s.most {
		return fmt.Errorf("there are %d replication slots: increase max_replication_slots (currently %d)", n, s.most)
	}
	return nil
}

// Stream returns the stream that the slots retain.
func (s *Slots) Stream() kv.Stream { return s.stream }

// List returns the slots, ordered by name.
func (s *Slots) List() (list []Slot) {
	holds := s.stream.Holds()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range holds {
		if name, ours := strings.CutPrefix(h.Name, holdPrefix); ours && s.slots[name] != nil {
			slot := *s.slots[name]
			slot.Position, slot.Lost = h.From, h.Lost
			list = append(list, slot)
		}
	}
	return list
}

// Find returns the slot of a name.
func (s *Slots) Find(name string) (Slot, error) {
	list := s.List()
	if i := slices.IndexFunc(list, func(x Slot) bool { return x.Name == name }); i >= 0 {
		return list[i], nil
	}
	return Slot{}, missing(name)
}

func missing(name string) error {
	return pgerr.Newf(pgerr.UndefinedObject, "replication slot \"%s\" does not exist", name)
}

// Create creates a slot at the end of the stream, for a session. seen is as for kv.Stream.Hold.
func (s *Slots) Create(ctx context.Context, name string, d Definition, user int32, seen func(kv.Timestamp) error) (kv.Position, error) {
	return s.add(name, d, user, func(note []byte) (kv.Position, error) {
		if _, err := s.stream.Hold(ctx, holdPrefix+name, note, seen); err != nil {
			return 0, err
		}
		slot, err := s.Find(name) // seen may have advanced it
		return slot.Position, err
	})
}

// Copy makes a slot at the position of another.
func (s *Slots) Copy(of, name string, d Definition, user int32) (kv.Position, error) {
	at, err := s.add(name, d, user, func(note []byte) (kv.Position, error) { return s.stream.Share(holdPrefix+of, holdPrefix+name, note) })
	switch {
	case errors.Is(err, kv.ErrNotHeld):
		return 0, missing(of)
	case errors.Is(err, kv.ErrGone):
		return 0, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot copy a replication slot that doesn't reserve WAL")
	}
	return at, err
}

// add reserves a slot's name, and keeps the slot if hold succeeds.
func (s *Slots) add(name string, d Definition, user int32, hold func(note []byte) (kv.Position, error)) (kv.Position, error) {
	note, err := json.Marshal(d)
	if err != nil {
		return 0, err
	}
	s.mu.Lock()
	switch {
	case s.slots[name] != nil:
		err = pgerr.Newf(pgerr.DuplicateObject, "replication slot \"%s\" already exists", name)
	case len(s.slots) >= s.most:
		err = pgerr.New(pgerr.ConfigurationLimitExceeded, "all replication slots are in use").WithHint("Free one or increase max_replication_slots.")
	default:
		s.slots[name] = &Slot{Definition: d, Name: name, User: user}
	}
	s.mu.Unlock()
	if err != nil {
		return 0, err
	}
	at, err := hold(note)
	if err != nil {
		s.forget(name)
		return 0, err
	}
	s.Release(name)
	return at, nil
}

func (s *Slots) forget(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.slots, name)
	s.wake()
}

func (s *Slots) wake() {
	close(s.freed)
	s.freed = make(chan struct{})
}

// Acquire reserves a slot for a session until Release. If wait is set, it waits while another session has the slot.
func (s *Slots) Acquire(ctx context.Context, name string, user int32, wait bool) (Slot, error) {
	for {
		s.mu.Lock()
		slot, freed, other := s.slots[name], s.freed, int32(0)
		if slot != nil {
			if other = slot.User; other == 0 || other == user {
				slot.User, other = user, 0
			}
		}
		s.mu.Unlock()
		switch {
		case slot == nil:
			return Slot{}, missing(name)
		case other == 0:
			return s.Find(name)
		case !wait:
			return Slot{}, pgerr.Newf(pgerr.ObjectInUse, "replication slot \"%s\" is active for PID %d", name, other)
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return Slot{}, context.Cause(ctx)
		}
	}
}

// Release releases an acquired slot.
func (s *Slots) Release(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slot := s.slots[name]; slot != nil && !slot.Temporary {
		slot.User, slot.Released = 0, s.now()
		s.wake()
	}
}

// SetFailover changes that option of a slot, once no other session has it.
func (s *Slots) SetFailover(ctx context.Context, name string, user int32, failover bool) error {
	slot, err := s.Acquire(ctx, name, user, true)
	if err != nil {
		return err
	}
	defer s.Release(name)
	if slot.Failover = failover; failover && slot.Temporary {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot enable failover for a temporary replication slot")
	}
	note, err := json.Marshal(slot.Definition)
	if err == nil {
		err = Gone(name, s.stream.Advance(holdPrefix+name, slot.Position, note))
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.slots[name].Failover = failover
	s.mu.Unlock()
	return s.stream.Flush()
}

// Confirm moves an acquired slot forward.
func (s *Slots) Confirm(name string, to kv.Position) error {
	return Gone(name, s.stream.Advance(holdPrefix+name, to, nil))
}

// Gone converts kv.ErrGone to the error for an invalidated slot. It returns other errors unchanged.
func Gone(name string, err error) error {
	if !errors.Is(err, kv.ErrGone) {
		return err
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot read from logical replication slot \"%s\"", name).
		WithDetail("This slot has been invalidated because it exceeded the maximum reserved size.")
}

// Count changes the totals of a slot, if it is there.
func (s *Slots) Count(name string, change func(*Totals)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slot := s.slots[name]; slot != nil {
		change(&slot.Totals)
	}
}

// Decoded counts a transaction of so many bytes for a slot.
func (s *Slots) Decoded(name string, bytes kv.Position) {
	s.Count(name, func(t *Totals) { t.Transactions, t.Bytes = t.Transactions+1, t.Bytes+int64(bytes) })
}

// Drop removes a slot that no other session has.
func (s *Slots) Drop(ctx context.Context, name string, user int32, wait bool) error {
	if _, err := s.Acquire(ctx, name, user, wait); err != nil {
		return err
	}
	defer s.forget(name)
	return s.stream.Release(holdPrefix + name)
}

// Leave drops a session's temporary slots, and releases any others that it still has after a failure.
func (s *Slots) Leave(user int32) {
	var own []Slot
	s.mu.Lock()
	for _, slot := range s.slots {
		if slot.User == user {
			own = append(own, *slot)
		}
	}
	s.mu.Unlock()
	for _, slot := range own {
		if s.Release(slot.Name); slot.Temporary {
			_ = s.stream.Release(holdPrefix + slot.Name) // on failure the next start drops it
			s.forget(slot.Name)
		}
	}
}

// Limit invalidates the slots that lag the end of the stream by more than the given bytes, and returns them.
func (s *Slots) Limit(bytes int64) (lost []Slot, err error) {
	end, _ := s.stream.Ends()
	for _, slot := range s.List() {
		if slot.Lost || int64(end-slot.Position) <= bytes {
			continue
		}
		if err := s.stream.Lose(holdPrefix + slot.Name); err == nil {
			lost = append(lost, slot)
		} else if !errors.Is(err, kv.ErrNotHeld) {
			return lost, err
		}
	}
	return lost, nil
}
