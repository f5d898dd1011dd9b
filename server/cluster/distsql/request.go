package distsql

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/planner/fragment"
	"datapunk/server/settings/guc"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// request is the message that makes a node run a fragment. Its field names are part of the protocol between nodes.
type request struct {
	Database string
	OID      types.OID `json:",omitempty"` // of the database; an older leader does not tell
	Moment   uint64
	At       kv.Timestamp // of the snapshot, on the leader
	Nodes    []uint64     // that do the ranges after the first
	Range    int
	Query    string // in stored form
	Given    string `json:",omitempty"` // the same with parameters for its subqueries; only the leader has it
	Cut      *fragment.Cut
	Shards   *shardRequest `json:",omitempty"` // in place of Moment, At, Nodes and Cut
	Values   []values      // the bounds of the cut, and then the parameters
	Settings map[string]string
	Now      int64       // the transaction's time
	Inner    bool        `json:",omitempty"` // the query stands within another, which may not want all of its rows
	Loan     *shard.Loan `json:",omitempty"`

	receipt *receipt // of a worker with a Loan
	trace   *trace   // of the leader's own fragment under EXPLAIN ANALYZE, else nil
}

// forRange returns the request of one fragment.
func (o request) forRange(i int) request {
	if o.Range = i; o.Shards != nil {
		r := *o.Shards
		r.Buckets, o.Shards, o.Loan = r.parts[i], &r, r.loans[r.Groups[i]]
	}
	return o
}

// values is an encoded vector.
type values struct {
	Type  types.OID
	N     int
	Block []byte
}

func valuesOf(v *vector.Vector, n int) values {
	return values{v.Type.OID, n, spill.Encode(nil, &vector.Batch{Cols: []*vector.Vector{v}, N: n})}
}

// resultSettings are those that the functions of a fragment may depend on. Their defaults travel too: each node may have others.
var resultSettings = []string{"timezone", "datestyle", "intervalstyle", "quote_all_identifiers", "extra_float_digits", "bytea_output", "lc_monetary"}

// fragmentSettings returns the settings sent with a request: resultSettings, and the planner and executor settings that are set.
func (co Coordinator) fragmentSettings() map[string]string {
	list := map[string]string{}
	for name, value := range co.env.Settings.All() {
		if slices.Contains([]string{"work_mem", "hash_mem_multiplier", "temp_file_limit", "log_temp_files", "max_parallel_workers_per_gather", "datapunk.columnar",
			optimization.DisabledSetting, optimization.ForcedSetting}, name) || guc.AffectsPlanner(name) {
			list[name] = value
		}
	}
	for _, name := range resultSettings {
		list[name] = co.env.Setting(name)
	}
	return list
}

// request serializes a candidate, or returns nil if its query does not survive deparsing.
func (h *planner) request(w *candidate) *request {
	env := h.env
	db, ok := h.snapshot.Get(desc.ClassDatabase, env.Database.OID).(*desc.Database) // it may have been renamed while the node followed
	if !ok {
		return nil
	}
	bounds := valuesOf(vector.NullConst(types.Int4), 1)
	if w.cut != nil {
		bounds = valuesOf(w.cut.Bounds, w.cut.N)
	}
	o := &request{Shards: w.shards, Database: db.Name, OID: db.OID, Nodes: h.nodes, Cut: w.cut, Values: []values{bounds}, Settings: h.fragmentSettings(), Now: int64(env.TxnTime)}
	for _, p := range h.params {
		if p == nil || !fragment.ShippableType(p.Type) {
			return nil
		}
		o.Values = append(o.Values, valuesOf(p, 1))
	}
	spare := w.rows != nil && w.rows.Spare > 0
	if o.Query = h.text(*o, w.split.Fragment, nil); spare {
		o.Given = h.text(*o, w.given, w.rows.Args[1:])
	}
	if o.Query == "" || spare && o.Given == "" {
		return nil
	}
	return o
}

// text returns the stored form of a request's query, which has more parameters for some subqueries. It is "" if it is not read back
// as the same.
func (h *planner) text(o request, q *logical.Query, subqueries []expr.Expr) string {
	var err error
	if o.Query, _, err = deparse.StoredQuery(q); err != nil {
		return ""
	}
	if slices.Contains(h.known.texts, o.Query) {
		return o.Query
	}
	read, _, err := h.bindRequest(h.snapshot, o.withNulls(subqueries))
	if err != nil || !slices.EqualFunc(read.Targets, q.Targets, func(a, b logical.Target) bool { return a.Expr.Type().OID == b.Expr.Type().OID }) {
		return ""
	}
	h.known.texts = append(h.known.texts, o.Query)
	return o.Query
}

// withNulls returns the request with nulls for the values of its subqueries.
func (o request) withNulls(subqueries []expr.Expr) *request {
	for _, sub := range subqueries {
		o.Values = append(slices.Clip(o.Values), valuesOf(vector.NullConst(sub.Type()), 1))
	}
	return &o
}

// vectors reads the request's Values.
func (o *request) vectors(snapshot catalog.Snapshot) (bounds *vector.Vector, params []*vector.Vector, err error) {
	var vectors []*vector.Vector
	for _, x := range o.Values {
		t := snapshot.Type(x.Type)
		if t == nil {
			return nil, nil, pgerr.Internal("a share has values of the unknown type %d", x.Type)
		}
		b := vector.NewBatch([]*types.Type{t}, x.N)
		if err := spill.Decode(b, x.N, x.Block); err != nil {
			return nil, nil, err
		}
		b.Cols[0].Const = len(vectors) > 0
		vectors = append(vectors, b.Cols[0])
	}
	if o.Shards != nil && o.Shards.Exchange != nil {
		vectors = append(vectors, bitmapOf(&o.Shards.Buckets))
	}
	return vectors[0], vectors[1:], nil
}

// bindRequest binds the query of a request for its range, and reads its parameters.
func (co Coordinator) bindRequest(snapshot catalog.Snapshot, o *request) (*logical.Query, []*vector.Vector, error) {
	bounds, params, err := o.vectors(snapshot)
	if err != nil {
		return nil, nil, err
	}
	of := sliceutil.Map(params, func(p *vector.Vector) *types.Type { return p.Type })
	list, err := parser.Parse(o.Query)
	if err != nil {
		return nil, nil, err
	}
	b := co.env.ParamBinder(o.Query, snapshot, of)
	b.Inline, b.User = true, desc.Superuser
	q, err := b.StoredQuery(list[0].Node)
	if err != nil {
		return nil, nil, err
	}
	if q.Needs = nil; o.Shards == nil {
		cut := *o.Cut
		cut.Bounds = bounds
		q = cut.Range(q, o.Range, co.env.Builtins)
	} else if o.Shards.Exchange != nil {
		q = o.Shards.Exchange.Apply(q, inBuckets(len(params)))
	}
	if q == nil {
		return nil, nil, pgerr.Internal("a share does not have the table that is divided")
	}
	return q, params, nil
}
