package sequence

import (
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Each branch has its own copy of a sequence. The copies share a cell with the values that they have drawn, and skip those
// (decision 068). Values always come from the branch's own cell, so no other branch can make it repeat one.

// family is a database that has branches. The root comes first, and the branches follow by age.
type family struct{ databases []types.OID }

type familyKey struct{}

// familyOf returns nil for a database without branches.
func familyOf(c catalog.Snapshot) *family {
	return c.Memo(familyKey{}, func() any {
		var f *family
		if d, ok := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database); ok {
			root := catalog.RootOf(c, d)
			for _, branch := range catalog.Branches(c, root) {
				if f == nil {
					f = &family{[]types.OID{root.OID}}
				}
				f.databases = append(f.databases, branch.OID)
			}
		}
		return f
	}).(*family)
}

// shared is a sequence with its copies in other branches.
type shared struct {
	env            *stmtenv.Env
	rel, committed *desc.Relation // they have different storages after RESTART
	copies         []*desc.Relation
	key            []byte
	oldest, newest types.OID // branches
}

// share returns nil for a sequence that need not avoid the values of other branches.
func (q *Cache) share(rel *desc.Relation) (*shared, error) {
	c, err := q.env.Catalog()
	if err != nil || rel.Sequence.Cycle || rel.Persistence == desc.Temp {
		return nil, err
	}
	if q.familyVersion != c.Version()+1 {
		q.family, q.familyVersion, q.shared = familyOf(c), c.Version()+1, nil
	}
	if q.family == nil {
		return nil, nil
	}
	if q.shared == nil {
		q.shared = map[types.OID]*shared{}
	}
	if known := q.shared[rel.OID]; known == nil || known.rel != rel {
		found, err := q.findCopies(c, rel)
		if err != nil {
			return nil, err
		}
		q.shared[rel.OID] = found
	}
	return q.shared[rel.OID], nil
}

// sequenceCopy is what other branches need to know of a sequence. It stays in memory without its catalog.
type sequenceCopy struct {
	oid          types.OID
	storage      uint32
	schema, name string
	def          *desc.SequenceDef
}

type copiesKey struct{}

// copiesIn lists the permanent sequences of a catalog, in order of OID.
func copiesIn(c catalog.Snapshot) any {
	var list []sequenceCopy
	for o := range c.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.Sequence != nil && r.Persistence != desc.Temp {
			list = append(list, sequenceCopy{r.OID, r.Storage, c.Schema(r.Schema).Name, r.Name, r.Sequence})
		}
	}
	return list
}

// copyIn returns the committed copy of a sequence in a branch, or nil. One of another branch has only the fields of a sequenceCopy.
func (q *Cache) copyIn(database types.OID, c catalog.Snapshot, rel *desc.Relation) (*desc.Relation, error) {
	if database == c.Database() {
		committed, err := q.env.Catalogs.Latest(database)
		if err != nil {
			return nil, err
		}
		return committed.Relation(rel.OID), nil
	}
	derived, err := q.env.Catalogs.Derive(database, copiesKey{}, copiesIn)
	if err != nil {
		return nil, err
	}
	list, schema := derived.([]sequenceCopy), c.Schema(rel.Schema).Name
	at, found := slices.BinarySearchFunc(list, rel.OID, func(s sequenceCopy, oid types.OID) int { return cmp.Compare(s.oid, oid) })
	if !found { // what a merge creates has a new OID
		if at = slices.IndexFunc(list, func(s sequenceCopy) bool { return s.name == rel.Name && s.schema == schema }); at < 0 {
			return nil, nil
		}
	}
	s := list[at]
	return &desc.Relation{OID: s.oid, Name: s.name, Kind: desc.SequenceKind, Storage: s.storage, Sequence: s.def}, nil
}

func (q *Cache) findCopies(c catalog.Snapshot, rel *desc.Relation) (*shared, error) {
	databases, lowest := q.family.databases, rel.OID
	s := &shared{env: q.env, rel: rel, committed: rel, oldest: databases[1], newest: databases[len(databases)-1]}
	for _, database := range databases {
		found, err := q.copyIn(database, c, rel)
		if err != nil && !pgerr.Is(err, pgerr.UndefinedDatabase) { // else it is being created or dropped
			return nil, err
		}
		switch {
		case found == nil || found.Sequence == nil || found.Sequence.Cycle || found.Sequence.Increment > 0 != (rel.Sequence.Increment > 0):
		case database == c.Database():
			s.committed = found
		default:
			s.copies, lowest = append(s.copies, found), min(lowest, found.OID)
		}
	}
	s.key = binary.BigEndian.AppendUint32(append(kv.StoragePrefix(nil, store.CellStorage), "drawn"...), uint32(databases[0]))
	s.key = binary.BigEndian.AppendUint32(s.key, uint32(lowest))
	return s, nil
}

// ordinal maps the values of a sequence to numbers that ascend as it advances, and back.
func ordinal(d *desc.SequenceDef, value int64) int64 {
	if d.Increment < 0 {
		return ^value
	}
	return value
}

func stride(d *desc.SequenceDef) uint64 { return uint64(max(d.Increment, -d.Increment)) }

// upcoming returns the ordinal that follows a state, or the last one.
func upcoming(d *desc.SequenceDef, last int64, called bool) int64 {
	if called {
		last += d.Increment * steps(d, last, 1)
	}
	return ordinal(d, last)
}

// lastUpTo returns the last value that is reached from one ordinal without passing another.
func lastUpTo(d *desc.SequenceDef, from, limit int64) int64 {
	return ordinal(d, limit-int64(distance(from, limit)%stride(d)))
}

// Advance sets a sequence of any database unless it is further already. It takes no lock and checks no privilege.
func Advance(ctx context.Context, txn kv.Txn, rel *desc.Relation, value int64, called bool) error {
	d := rel.Sequence
	return txn.UpdateCell(ctx, sequenceKey(rel), func(old kv.Cell) (kv.Cell, error) {
		last, was := sequenceState(old.Value, d)
		if old.Value != nil && (ordinal(d, last) > ordinal(d, value) || last == value && was) {
			return old, nil
		}
		fresh := kv.Cell{Value: sequenceCell(value, called)}
		if kept, out := sequenceState(old.Kept, d); out && ordinal(d, kept) >= ordinal(d, value) {
			fresh.Kept = old.Kept
		}
		return fresh, nil
	})
}

// skip moves a sequence from an ordinal to the end of a span, and reports false instead if that would exhaust it.
func (s *shared) skip(rel *desc.Relation, from int64, drawn span) (bool, error) {
	d := rel.Sequence
	value := lastUpTo(d, from, drawn.last)
	if value < d.Min || value > d.Max || steps(d, value, 1) == 0 {
		return false, nil
	}
	return true, Advance(s.env.Context(), s.env.Txn, rel, value, true)
}

// load returns the claims. Nothing is recorded without branches, so if they predate all present branches, the values between the
// positions of the copies count as drawn.
func (s *shared) load() (claims, error) {
	cell, err := s.env.Txn.ReadCell(s.key)
	c, newest := decodeClaims(cell.Value)
	if err != nil || newest >= s.oldest {
		return c, err
	}
	between := span{math.MaxInt64, math.MinInt64}
	for _, rel := range append([]*desc.Relation{s.committed}, s.copies...) {
		last, called, err := Stored(s.env.Txn, rel)
		if err != nil {
			return nil, err
		}
		if between.first = min(between.first, upcoming(rel.Sequence, last, called)); called {
			between.last = max(between.last, ordinal(rel.Sequence, last))
		}
	}
	err = s.env.Txn.UpdateCell(s.env.Context(), s.key, func(old kv.Cell) (kv.Cell, error) {
		if c, newest = decodeClaims(old.Value); newest >= s.oldest {
			return old, nil
		}
		if c = nil; between.first <= between.last {
			c = claims{between}
		}
		return kv.Cell{Value: c.encode(s.newest)}, nil
	})
	return c, err
}

// fetchUnclaimed is fetch for values that no branch has drawn.
func (q *Cache) fetchUnclaimed(rel *desc.Relation, key []byte, n int64) (cached, error) {
	s, err := q.share(rel)
	if err != nil {
		return cached{}, err
	} else if s == nil {
		return q.fetch(rel, key, n)
	}
	if _, err := s.load(); err != nil {
		return cached{}, err
	}
	for d := rel.Sequence; ; {
		fresh, err := q.fetch(rel, key, n)
		if err != nil {
			return fresh, err
		}
		wanted := span{ordinal(d, fresh.value), ordinal(d, fresh.taken)}
		got, free, err := s.claim(wanted)
		if free || err != nil {
			fresh.value, fresh.taken = ordinal(d, got.first), ordinal(d, got.last)
			return fresh, err
		}
		if skipped, err := s.skip(rel, wanted.first, got); !skipped || err != nil {
			return fresh, err
		}
	}
}

// claim records and returns the first free run of some values. If none is free, it returns the span that has the last.
func (s *shared) claim(wanted span) (got span, free bool, err error) {
	d := s.rel.Sequence
	err = s.env.Txn.UpdateCell(s.env.Context(), s.key, func(old kv.Cell) (kv.Cell, error) {
		c, _ := decodeClaims(old.Value)
		got, free = wanted, true
		for drawn, found := c.overlapping(got); found; drawn, found = c.overlapping(got) {
			switch {
			case drawn.first > got.first:
				got.last = ordinal(d, lastUpTo(d, got.first, drawn.first-1))
			case drawn.last < got.last:
				got.first = ordinal(d, lastUpTo(d, got.first, drawn.last)+d.Increment)
			default:
				got, free = drawn, false
				return old, nil
			}
		}
		kept, _ := decodeClaims(old.Kept)
		if last := ordinal(d, got.last); !kept.covers(got) {
			kept = kept.with(span{got.first, ordinal(d, last+d.Increment*steps(d, last, loggedAhead))}, stride(d))
		}
		return kv.Cell{Value: c.with(got, stride(d)).encode(s.newest), Kept: kept.encode(s.newest)}, nil
	})
	return got, free, err
}

// release frees the values that a sequence is about to be set back over, so that it repeats them as it would without branches.
// Copies that have yet to skip them do so first.
func (s *shared) release(value int64, called bool) error {
	c, err := s.load()
	if err != nil {
		return err
	}
	d := s.rel.Sequence
	passed := span{upcoming(d, value, called), math.MinInt64}
	for _, rel := range []*desc.Relation{s.rel, s.committed} {
		last, drawn, err := Stored(s.env.Txn, rel)
		if err != nil {
			return err
		} else if drawn {
			passed.last = max(passed.last, ordinal(d, last))
		}
	}
	if _, found := c.overlapping(passed); !found || passed.first > passed.last {
		return nil
	}
	for _, rel := range s.copies {
		last, called, err := Stored(s.env.Txn, rel)
		next := upcoming(rel.Sequence, last, called)
		if drawn, found := c.overlapping(span{next, next}); found && err == nil {
			_, err = s.skip(rel, next, drawn)
		}
		if err != nil {
			return err
		}
	}
	return s.env.Txn.UpdateCell(s.env.Context(), s.key, func(old kv.Cell) (kv.Cell, error) {
		c, _ := decodeClaims(old.Value)
		return kv.Cell{Value: c.without(passed).encode(s.newest)}, nil
	})
}
