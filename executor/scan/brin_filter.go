package scan

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/index/brin"
	"datapunk/index/column"
	"datapunk/internal/optimization"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/fit"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// brinCond is a condition that the range summaries of BRIN indexes can rule out for a block: an AND, an OR, or a test of one
// key. Parallel workers share it.
type brinCond struct {
	args []*brinCond
	or   bool

	key      int    // its position in brinFilter.keys
	operator string // a comparison, or IS NULL or IS NOT NULL
	any      bool   // value is an array, as in = ANY
	value    *eval.Eval
	spans    []kv.Span // the encoded values that match in this run of the scan, in order
}

const isNull, isNotNull = "IS NULL", "IS NOT NULL"

// brinFilter skips the windows that the indexes in plan.Scan.Summaries rule out.
type brinFilter struct {
	compiled    bool
	root        *brinCond // nil if they can decide no condition
	keys        []brin.Key
	attachments []column.Attachment // of the keys
	segment     int                 // the number of the current segment plus 1
	summaries   []brin.Summary      // of that segment, by key
}

// compileBRIN finds the conditions that range summaries can decide, and reports whether there are any.
func (s *segmentSource) compileBRIN(conds []expr.Expr) bool {
	f := &s.brin
	*f = brinFilter{compiled: true}
	if s.node.Summaries == nil || !s.env.Uses(optimization.ZoneMaps) {
		return false
	}
	for _, x := range s.table.Indexes {
		if slices.ContainsFunc(s.node.Summaries, func(r *desc.Relation) bool { return r.OID == x.Desc.OID }) {
			f.keys = append(f.keys, x.SummaryKeys()...)
		}
	}
	for i := range f.keys {
		f.attachments = append(f.attachments, f.keys[i].Attachment())
	}
	f.root = s.brinCond(&expr.And{Args: conds})
	return f.root != nil
}

func (s *segmentSource) usesBRIN() bool {
	if !s.brin.compiled {
		return s.compileBRIN(s.out.conds)
	}
	return s.brin.root != nil
}

// openBRIN prepares a run of the scan.
func (s *segmentSource) openBRIN() {
	if s.brin.segment = 0; !s.usesBRIN() {
		return
	}
	s.evalBRIN(s.brin.root)
	for _, index := range s.node.Summaries {
		counts := s.env.Tally.Of(index.OID)
		counts.Now().Scans++
	}
}

// narrowByBRIN replaces the span of a scan that has to read the row store by those of the windows that may have matches.
func (s *segmentSource) narrowByBRIN(t *column.Table) error {
	defer s.close()
	s.close()
	s.scan = column.NewScan(t, s.view(), s.table.Prefix, s.spans.pop())
	s.scan.WithKeys, s.lastSegment = true, 0
	for ctx, skipped := s.env.Context, true; ; {
		if err := cmp.Or(s.env.Interrupt(), s.scan.Next(ctx, vector.Size)); err != nil || s.scan.N == 0 {
			return err
		}
		skip, err := s.brinExcludes()
		if s.countWindow(skip); err == nil && skipped && !skip {
			var first []byte
			first, err = s.scan.AppendKey(ctx, nil, 0)
			s.spans.pending = append(s.spans.pending, kv.Span{Start: first})
		}
		if skipped = skip; err == nil && !skip {
			last := &s.spans.pending[len(s.spans.pending)-1]
			last.End, err = s.scan.AppendKey(ctx, last.End[:0], s.scan.N-1)
			last.End = append(last.End, 0)
		}
		if err != nil {
			return err
		}
	}
}

// brinCond returns a condition that is true wherever e is, or nil.
func (s *segmentSource) brinCond(e expr.Expr) *brinCond {
	switch e := e.(type) {
	case *expr.And:
		return s.brinList(e.Args, false)
	case *expr.Or:
		return s.brinList(e.Args, true)
	case *expr.IsNull:
		if key := s.brinKey(e.Arg, 0); key >= 0 && !e.Row {
			return &brinCond{key: key, operator: map[bool]string{false: isNull, true: isNotNull}[e.Not]}
		}
	case *expr.AnyAll:
		if o := s.env.Functions.Operator(e.Call.Operator); !e.All && o != nil && o.OID < desc.FirstUser && o.Name == "=" {
			return s.brinComparison(e.Call, e.Call.Args[0], o.Name, e.Array, true)
		}
	case *expr.Call:
		if c, operator, value := s.comparison(e); operator != "" {
			return s.brinComparison(e, c, operator, value, false)
		}
	}
	return nil
}

func (s *segmentSource) brinList(args []expr.Expr, or bool) *brinCond {
	list := &brinCond{or: or}
	for _, arg := range args {
		if c := s.brinCond(arg); c != nil {
			list.args = append(list.args, c)
		} else if or {
			return nil
		}
	}
	if list.args == nil {
		return nil
	}
	return list
}

// brinKey returns the position of the key that is a column, in the order of a collation unless that is 0, or -1.
func (s *segmentSource) brinKey(e expr.Expr, collation types.OID) int {
	number := s.columnNumber(e)
	return slices.IndexFunc(s.brin.keys, func(k brin.Key) bool {
		return k.Number == int(number) &&
			(collation == 0 || k.Collation == collation || collate.Bytewise(uint32(k.Collation)) && collate.Bytewise(uint32(collation)))
	})
}

func (s *segmentSource) brinComparison(call *expr.Call, column expr.Expr, operator string, value expr.Expr, any bool) *brinCond {
	key, t := s.brinKey(column, call.InputCollation()), value.Type()
	if any {
		t = t.Root().Elem
	}
	ofRow := func(id expr.ColumnID) bool { return plan.ColumnIndex(s.node.Out, id) >= 0 }
	if key < 0 || t == nil || expr.Mentions(value, ofRow) || !logical.EffectsPerRow(value).Repeatable() {
		return nil
	}
	k := &s.brin.keys[key]
	floats := func(t *types.Type) bool { return t.Root() == types.Float4 || t.Root() == types.Float8 }
	exact := widened(k.Type) == widened(t) || floats(k.Type) && floats(t) || k.Type.Root() == types.Varchar && t.Root() == types.Text
	if !exact && (any || !hasZoneMap(k.Type) || !convertible(k.Type, t)) {
		return nil
	}
	compiled, err := eval.Compile(value, nil, s.env.Env)
	if err != nil {
		return nil
	}
	return &brinCond{key: key, operator: operator, any: any, value: compiled}
}

// evalBRIN computes the spans of a condition for this run of the scan. Where that fails, all values match, and the error is
// left to the filter.
func (s *segmentSource) evalBRIN(c *brinCond) {
	for _, arg := range c.args {
		s.evalBRIN(arg)
	}
	from, to := keycodec.NotNull()
	if c.spans = []kv.Span{{Start: []byte{from}, End: []byte{to}}}; c.value == nil {
		return
	}
	key, zone := s.brin.keys[c.key].Column, s.spans.ranges[0].zone
	switch v, err := c.value.Value(); {
	case err != nil:
	case v.Null(0):
		c.spans = nil
	case c.any:
		forms, err := elementKeys(v, table.KeyColumn{Column: key}, nil, zone)
		if err != nil {
			return
		}
		c.spans = c.spans[:0]
		for _, form := range forms {
			c.spans = append(c.spans, kv.Span{Start: form, End: keycodec.Successor(form)})
		}
	default: // strict comparisons are treated as the others, which allows for a rounded value
		bound := func(down bool) []byte {
			if fitted, where := fit.To(vector.NewConst(v, 0), key.Type, zone, down); where != fit.TooSmall && where != fit.TooLarge {
				return keycodec.Append(nil, key, fitted, 0)
			}
			return nil
		}
		if low := bound(true); low != nil && c.operator[0] != '<' {
			c.spans[0].Start = low
		}
		if high := bound(false); high != nil && c.operator[0] != '>' {
			c.spans[0].End = keycodec.Successor(high)
		}
	}
}

// brinExcludes reports whether range summaries show that no row of the current window matches.
func (s *segmentSource) brinExcludes() (bool, error) {
	f := &s.brin
	row, plain := s.scan.From()
	if f.root == nil || !plain {
		return false, nil
	}
	if at := s.scan.Segment() + 1; at != f.segment {
		f.segment, f.summaries = at, f.summaries[:0]
		for _, a := range f.attachments {
			summary, err := brin.Of(s.env.Context, s.scan, a)
			if err != nil {
				return false, err
			}
			f.summaries = append(f.summaries, summary)
		}
	}
	return !f.root.mayMatch(f.summaries, row), nil
}

// mayMatch reports whether the block of a row may have a match.
func (c *brinCond) mayMatch(summaries []brin.Summary, row int) bool {
	for _, arg := range c.args {
		if arg.mayMatch(summaries, row) == c.or {
			return c.or
		}
	}
	if c.args != nil {
		return !c.or
	} else if summaries[c.key] == nil {
		return true
	}
	r := summaries[c.key].At(row)
	if c.operator == isNull {
		return r.HasNull
	}
	first, _ := slices.BinarySearchFunc(c.spans, r.Least, func(s kv.Span, least []byte) int {
		if string(s.End) <= string(least) {
			return -1
		}
		return 1
	})
	return first < len(c.spans) && r.Overlaps(c.spans[first])
}
