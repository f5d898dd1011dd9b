package table

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/system"
	"datapunk/catalog/token"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Stored is a function that turns an expression as the catalog stores it, such as a partition key, into a bound
// expression over a table's columns. It also returns those columns.
type Stored func(text string, table *desc.Relation) (expr.Expr, []logical.Col, error)

// PartitionLocker is implemented by the catalog of a statement that locks partitions only as rows are routed to them.
// Enter locks a partition, and reports whether that has advanced the catalog to a newer version.
type PartitionLocker interface {
	Enter(partition types.OID) (moved bool, err error)
	// Extend creates the partition that is missing for a key in an automatically partitioned table, and advances the
	// catalog snapshot to include it. For a table for which partition.Divided is true, it ignores the key and creates
	// all missing partitions.
	Extend(table *desc.Relation, key int64) error
}

// Route does tuple routing: it finds the leaf partition of a row, level by level.
type Route struct {
	// SkipDetaching ignores a partition whose detach is pending, even if the transaction's snapshot still has it.
	SkipDetaching bool

	catalog catalog.Snapshot
	env     *eval.Env
	stored  Stored
	table   *desc.Relation
	levels  map[types.OID]*level
	locker  PartitionLocker // or nil
}

// level is the routing state for one partitioned table.
type level struct {
	scheme *partition.Scheme
	keys   []*eval.Eval // for each key that is an expression, else nil
	hashes []*eval.Eval // for hash partitioning, the hash of each key
	values []*vector.Vector
	row    vector.Batch
	sel    [1]int32
}

// NewRoute returns a Route for a partitioned table, to call Find, or for a partition, to call Fits.
func NewRoute(c catalog.Snapshot, t *desc.Relation, env *eval.Env, stored Stored) (*Route, error) {
	entered, _ := c.(PartitionLocker)
	return &Route{catalog: c, env: env, stored: stored, table: t, levels: map[types.OID]*level{}, locker: entered}, nil
}

// Find returns the leaf partition for row i. If there is none, leaf is nil and at is the partitioned table that has no
// matching partition.
func (r *Route) Find(cols []*vector.Vector, i int) (leaf, at *desc.Relation, err error) {
	t := r.table
	numbers := map[int16]int16(nil)
	for t.Partition != nil {
		oid, err := r.step(t, numbers, cols, i)
		if err != nil || oid == 0 || r.SkipDetaching && oid == t.Leaving {
			return nil, t, err
		}
		if r.locker != nil {
			moved, err := r.locker.Enter(oid)
			if err != nil {
				return nil, t, err
			}
			if moved {
				// The catalog has changed, so route again: the row may now have a better partition than the default.
				clear(r.levels)
				t = r.catalog.Relation(t.OID)
				continue
			}
		}
		next := r.catalog.Relation(oid)
		if next.Partition != nil {
			numbers = columnMapping(r.table, next)
		}
		t = next
	}
	return t, t, nil
}

// FindOrCreate returns the leaf partition in which to store row i. It creates a missing automatic partition.
func (r *Route) FindOrCreate(cols []*vector.Vector, i int) (leaf, at *desc.Relation, err error) {
	for {
		leaf, at, err = r.Find(cols, i)
		if leaf != nil || err != nil || r.locker == nil {
			return leaf, at, err
		}
		var key int64
		if value := r.Values(at)[0]; partition.Automatic(at) && !value.Null(i) {
			if err := partition.CheckKey(value, i); err != nil {
				return nil, at, err
			}
			key = partition.Integer(value, i)
		} else if !partition.Divided(r.catalog, at) {
			return nil, at, nil
		}
		searched := r.levels[at.OID].scheme
		if err := r.locker.Extend(at, key); err != nil || partition.Of(r.catalog, at) == searched {
			return nil, at, err
		}
		clear(r.levels)
	}
}

// Fits reports whether row i satisfies the partition constraint of the route's table.
func (r *Route) Fits(cols []*vector.Vector, i int) (bool, error) {
	for t := r.table; t.Bound != nil; {
		parent := r.catalog.Relation(t.Parents[0])
		oid, err := r.step(parent, columnMapping(r.table, parent), cols, i)
		if err != nil || oid != t.OID {
			return false, err
		}
		t = parent
	}
	return true, nil
}

// descendsFrom reports whether the route's table is the given partition, or one of its descendants.
func (r *Route) descendsFrom(partition types.OID) bool {
	for t := r.table; t.Bound != nil; t = r.catalog.Relation(t.Parents[0]) {
		if t.OID == partition {
			return true
		}
	}
	return false
}

// columnMapping maps the column numbers of t to those of the same columns in the table in. It returns nil if they are
// equal.
func columnMapping(in, t *desc.Relation) map[int16]int16 {
	same, out := true, map[int16]int16{}
	for i := range t.Columns {
		if c := &t.Columns[i]; !c.Dropped {
			n, _ := in.Column(c.Name)
			out[int16(i+1)] = n
			same = same && n == int16(i+1)
		}
	}
	if same {
		return nil
	}
	return out
}

// step routes row i down one level: it returns the direct partition of t that accepts the row, or 0 if none does.
// numbers maps the column numbers of t to those of cols, and is nil if they are the same.
func (r *Route) step(t *desc.Relation, numbers map[int16]int16, cols []*vector.Vector, i int) (types.OID, error) {
	l := r.levels[t.OID]
	if l == nil {
		var err error
		if l, err = r.open(t, numbers); err != nil {
			return 0, err
		}
		r.levels[t.OID] = l
	}
	l.row.Cols, l.row.N, l.sel[0] = cols, i+1, int32(i)
	b, sel := &l.row, l.sel[:]
	for k, key := range l.scheme.Def.Keys {
		if key.Column == 0 {
			v, err := l.keys[k].Run(b, sel)
			if err != nil {
				return 0, vector.WithoutRow(err)
			}
			l.values[k] = v
			continue
		}
		n := key.Column
		if numbers != nil {
			n = numbers[n]
		}
		l.values[k] = cols[n-1]
	}
	return l.scheme.Find(l.values, i, func() (uint64, error) {
		total := uint64(0)
		for _, h := range l.hashes {
			v, err := h.Run(b, sel)
			if err != nil {
				return 0, vector.WithoutRow(err)
			}
			if v.Null(i) {
				continue
			}
			total = partition.Combine(total, vector.Of[int64](v)[v.Index(i)])
		}
		return total, nil
	})
}

// Values returns the partition key of t for the last row routed.
func (r *Route) Values(t *desc.Relation) []*vector.Vector { return r.levels[t.OID].values }

func (r *Route) open(t *desc.Relation, numbers map[int16]int16) (*level, error) {
	l := &level{scheme: partition.Of(r.catalog, t)}
	if r.descendsFrom(t.Leaving) {
		l.scheme = partition.WithLeaving(r.catalog, t)
	}
	keys := l.scheme.Def.Keys
	l.values, l.keys = make([]*vector.Vector, len(keys)), make([]*eval.Eval, len(keys))
	layout := eval.Layout{}
	place := func(cols []logical.Col) {
		for _, c := range cols {
			n := c.Number
			if numbers != nil {
				n = numbers[n]
			}
			layout[c.ID] = int(n) - 1
		}
	}
	for k, key := range keys {
		text := key.Expr
		if key.Column != 0 {
			if l.scheme.Def.Strategy != 'h' {
				continue
			}
			text = token.ColumnText(key.Column)
		}
		e, cols, err := r.stored(text, t)
		if err != nil {
			return nil, err
		}
		place(cols)
		if key.Column == 0 {
			if l.keys[k], err = eval.Compile(e, layout, r.env); err != nil {
				return nil, err
			}
		}
		if l.scheme.Def.Strategy != 'h' {
			continue
		}
		h := &expr.Call{Typing: expr.Of(types.Int8), Func: r.env.Functions.Func(system.PartitionHash(&key)), Args: []expr.Expr{e, expr.NewConst(types.Int8, partition.HashSeed)}}
		compiled, err := eval.Compile(h, layout, r.env)
		if err != nil {
			return nil, err
		}
		l.hashes = append(l.hashes, compiled)
	}
	return l, nil
}
