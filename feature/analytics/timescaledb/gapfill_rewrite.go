package timescaledb

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// A query that groups by time_bucket_gapfill becomes a stack of ordinary subqueries, which spill and can be cancelled like any other.
// The original query stays on top, with its HAVING, windows, DISTINCT, ORDER BY and LIMIT. A series is the rows with equal other group keys.
const (
	grouped   = iota // groups by time_bucket instead
	neighbors        // adds the previous and next bucket of the series
	expanded         // repeats each row for the empty buckets around it
	filled           // computes locf and interpolate as window functions
	top
)

const gapfillSymbol = "ts_gapfill"

func misplaced(c *function.Call, _ []*vector.Vector, _ int, _ *vector.Vector) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "%s cannot be used here", c.Func.Name).
		WithHint("GROUP BY must have exactly one plain call of time_bucket_gapfill. Apply locf and interpolate to aggregates, without nesting them.")
}

type gapfill struct {
	*bind.Options
	call   *expr.Call
	newID  func() expr.ColumnID
	levels [top]logical.Query
	keys   []expr.Expr // the other group keys
	// As the level filled sees them: the bucket of a row, and whether it has data.
	bucket, present expr.Expr
}

// export computes an expression at one level, and returns the column by which a higher one sees it.
func (g *gapfill) export(e expr.Expr, from, to int) expr.Expr {
	for ; from < to; from++ {
		q := &g.levels[from]
		at := slices.IndexFunc(q.Targets, func(t logical.Target) bool { return expr.Equal(t.Expr, e) })
		if at < 0 {
			at, q.Targets = len(q.Targets), append(q.Targets, logical.Target{ID: g.newID(), Name: "gapfill", Expr: e})
		}
		e = &expr.Column{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}, ID: q.Targets[at].ID, Name: "gapfill"}
	}
	return e
}

// lookup finds a function of the extension, by its parameter types if any are given. It returns nil if there is none.
func (g *gapfill) lookup(schema types.OID, name, symbol string, args ...*types.Type) *function.Func {
	for _, f := range g.Functions.NamedIn(schema, name) {
		if f.Source == symbol && (args == nil || slices.Equal(f.Args, args)) {
			return f
		}
	}
	return nil
}

func rewriteGapfill(o *bind.Options, q *logical.Query, call *expr.Call, newID func() expr.ColumnID) error {
	if q.Sets != nil || q.Outward != nil {
		return pgerr.Unsupported("time_bucket_gapfill with grouping sets, or with aggregates in subqueries")
	}
	g := &gapfill{Options: o, call: call, newID: newID, keys: slices.DeleteFunc(slices.Clone(q.GroupBy), func(e expr.Expr) bool { return e == call })}
	plain, zone := g.plainBucket()
	series, locf, interpolate := g.internal("gapfill_series"), g.internal("locf_window"), g.internal("interpolate_window")
	if plain.Func == nil || series == nil || locf == nil || interpolate == nil {
		return pgerr.New(pgerr.UndefinedFunction, "a function that time_bucket_gapfill needs has been renamed or dropped")
	}
	g.levels[grouped] = logical.Query{From: q.From, Where: q.Where, GroupBy: append(slices.Clone(g.keys), plain), Grouped: true,
		Dependent: q.Dependent, Keys: q.Keys, Aggregates: true, Barred: q.Barred, Outer: q.Outer}
	if err := g.expand(series, plain, zone); err != nil {
		return err
	}
	windows := map[string]*function.Func{"ts_locf": locf, "ts_interpolate": interpolate}
	for i := range q.Targets {
		q.Targets[i].Expr = g.lift(q.Targets[i].Expr, top, windows)
	}
	for i := range q.Windows {
		w := &q.Windows[i]
		w.Partition, w.Order = slices.Clone(w.Partition), slices.Clone(w.Order)
		for k := range w.Partition {
			w.Partition[k] = g.lift(w.Partition[k], top, windows)
		}
		for k := range w.Order {
			w.Order[k].Expr = g.lift(w.Order[k].Expr, top, windows)
		}
	}
	for i := range q.On {
		q.On[i] = g.lift(q.On[i], top, windows)
	}
	q.Where = g.lift(q.Having, top, windows)
	g.stack(q)
	return nil
}

func (g *gapfill) internal(name string) *function.Func {
	if schema := g.Catalog.Find(desc.Lookup{Class: desc.ClassSchema, Name: internalSchema}); schema != nil {
		return g.lookup(schema.ID().OID, name, "ts_"+name)
	}
	return nil
}

// plainBucket returns the equivalent call of time_bucket, and its zone.
func (g *gapfill) plainBucket() (plain *expr.Call, zone expr.Expr) {
	n := len(g.call.Args) - 2
	args, declared := slices.Clone(g.call.Args[:n]), slices.Clone(g.call.Func.Args[:n])
	if zone = expr.NullConst(types.Text); n == 3 {
		zone, declared = args[2], append(declared, types.Timestamptz, types.IntervalType)
		args = append(args, expr.NullConst(types.Timestamptz), expr.NullConst(types.IntervalType))
	}
	return &expr.Call{Typing: g.call.Typing, Func: g.lookup(g.call.Func.Schema, "time_bucket", "ts_bucket", declared...), Args: args}, zone
}

// expand fills the levels neighbors and expanded.
func (g *gapfill) expand(series *function.Func, plain, zone expr.Expr) error {
	const lag, lead, count = 3106, 3109, 2803 // in pg_proc
	own := g.export(plain, grouped, neighbors)
	g.orderSeries(neighbors, own)
	neighbor := func(f types.OID) expr.Expr {
		return g.export(&expr.Window{Typing: g.call.Typing, Func: g.Functions.Func(f), Args: []expr.Expr{own}}, neighbors, expanded)
	}
	fixed := append([]expr.Expr{g.call.Args[0], zone}, g.bounds()...)
	if slices.ContainsFunc(fixed, g.varies) {
		return pgerr.New(pgerr.FeatureNotSupported, "invalid time_bucket_gapfill argument: only ts may depend on the rows")
	}
	rows := &expr.Aggregate{Typing: expr.Of(types.Int8), Func: g.Functions.Func(count), Star: true}
	args := append([]expr.Expr{g.export(plain, grouped, expanded), neighbor(lag), neighbor(lead), g.export(rows, grouped, expanded)}, fixed...)
	g.levels[expanded].SetReturning = true
	g.bucket = g.export(&expr.Call{Typing: g.call.Typing, Func: series, Args: args}, expanded, filled)
	t := g.call.Type()
	name := t.Name + "eq"
	if isTime(t) {
		name = t.Name + "_eq"
	}
	g.present = &expr.Distinct{Typing: expr.Bool(), Not: true, Call: &expr.Call{Typing: expr.Bool(), Func: g.Functions.NamedIn(types.PgCatalog, name)[0],
		Args: []expr.Expr{g.bucket, g.export(plain, grouped, filled)}}}
	return nil
}

// orderSeries gives a level the window that has each series in time order.
func (g *gapfill) orderSeries(level int, bucket expr.Expr) {
	w := logical.WindowSpec{Order: []expr.Order{{Expr: bucket}}, Frame: logical.Frame{End: logical.CurrentRow, Default: true}}
	for _, key := range g.keys {
		w.Partition = append(w.Partition, g.export(key, grouped, level))
	}
	g.levels[level].Windows = []logical.WindowSpec{w}
}

// varies reports whether an expression depends on the query's rows.
func (g *gapfill) varies(e expr.Expr) bool {
	return expr.Mentions(e, func(id expr.ColumnID) bool { return !slices.Contains(g.levels[grouped].Outer, id) })
}

// bounds returns pairs of a comparison operator and a value: start and finish, and then the conditions of WHERE on the time.
func (g *gapfill) bounds() []expr.Expr {
	text := func(s string) expr.Expr {
		v := vector.New(types.Text, 1)
		v.SetString(0, s)
		v.Const = true
		return &expr.Const{Typing: expr.Of(types.Text), Value: v}
	}
	n, ts := len(g.call.Args), g.call.Args[1]
	list := []expr.Expr{text(">="), g.call.Args[n-2], text("<"), g.call.Args[n-1]}
	mirrored := map[string]string{"<": ">", "<=": ">=", ">": "<", ">=": "<="}
	for _, e := range expr.Conjuncts(g.levels[grouped].Where) {
		c, ok := e.(*expr.Call)
		if !ok || c.Operator == 0 || len(c.Args) != 2 {
			continue
		}
		switch op := g.Functions.Operator(c.Operator).Name; {
		case mirrored[op] == "" || expr.HasSubquery(c):
		case expr.Equal(c.Args[0], ts) && !g.varies(c.Args[1]):
			list = append(list, text(op), c.Args[1])
		case expr.Equal(c.Args[1], ts) && !g.varies(c.Args[0]):
			list = append(list, text(mirrored[op]), c.Args[0])
		}
	}
	return list
}

// lift rewrites an expression of the original query for the level filled or top. Aggregates are null in empty buckets.
func (g *gapfill) lift(e expr.Expr, level int, windows map[string]*function.Func) expr.Expr {
	return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
		if expr.Equal(e, g.call) {
			return g.export(g.bucket, filled, level)
		}
		if slices.ContainsFunc(g.keys, func(key expr.Expr) bool { return expr.Equal(key, e) }) {
			return g.export(e, grouped, level)
		}
		switch e := e.(type) {
		case *expr.Aggregate:
			when := expr.When{Cond: g.present, Result: g.export(e, grouped, filled)}
			return g.export(&expr.Case{Typing: e.Typing, Whens: []expr.When{when}, Else: expr.NullConst(e.T)}, filled, level)
		case *expr.Column, *expr.Subquery, *expr.Grouping:
			if g.varies(e) {
				return g.export(e, grouped, level)
			}
		case *expr.Call:
			if f := windows[e.Func.Source]; f != nil && e.Func.Library != "" && !hasWindow(e) {
				g.orderSeries(filled, g.bucket)
				w := &expr.Window{Typing: e.Typing, Func: f}
				for _, arg := range e.Args {
					w.Args = append(w.Args, g.lift(arg, filled, nil))
				}
				w.Args = append(w.Args, g.present, g.bucket)
				return g.export(w, filled, level)
			}
		}
		return nil
	})
}

func hasWindow(e expr.Expr) (found bool) {
	expr.Walk(e, func(e expr.Expr) bool {
		_, is := e.(*expr.Window)
		found = found || is
		return !found
	})
	return found
}

// stack makes each level read the one below it.
func (g *gapfill) stack(q *logical.Query) {
	from := q.From
	for i := range g.levels {
		level := &g.levels[i]
		level.Command, level.From, level.Outer, level.Volatile = logical.Select, from, q.Outer, q.Volatile
		ref := &logical.SubqueryRef{Query: level, Alias: "gapfill"}
		for k, t := range level.Targets {
			ref.Cols = append(ref.Cols, logical.Col{ID: t.ID, Name: t.Name, Type: t.Expr.Type(), Mod: t.Expr.Mod(), Collation: t.Expr.Collation(), Number: int16(k + 1)})
		}
		if from = []logical.FromItem{ref}; i == grouped && len(g.keys) == 0 { // the only series exists even without rows
			one := &logical.SubqueryRef{Query: &logical.Query{Command: logical.Select}, Alias: "series"}
			from[0] = &logical.Join{Kind: logical.Left, Left: one, Right: ref, On: expr.NewConst(types.BoolType, true), Cols: ref.Cols}
		}
	}
	q.From, q.GroupBy, q.Having, q.Dependent, q.Keys = from, nil, nil, nil, nil
	q.Grouped, q.Aggregates, q.Barred = false, false, false
}
