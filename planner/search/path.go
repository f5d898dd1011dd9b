package search

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// pathProvider proposes access paths for a base relation. A new kind of scan implements it and joins a list below.
type pathProvider interface {
	// Paths adds to rel the paths that return the rows meeting all predicates, with their costs. It may add none.
	//
	// It is first called with a nil order, and adds to rel.paths. If a sort, a grouping or a merge join could use ordered input, it is
	// called again with their key expressions, and adds to rel.ordered the paths that may be ordered by them; the caller checks the
	// order and chooses the direction. limit is how many rows the query wants, or 0 for all. It is for costing only: joins and
	// filters above the scan may need more.
	Paths(rel *baseRel, predicates, order []expr.Expr, limit float64) error
}

// The providers for each kind of relation, in the order in which they are called. Among paths of equal cost the first wins.
var (
	tableProviders   = []pathProvider{seqPaths{}, tidPaths{}, indexPaths{}, bitmapPaths{}}
	systemProviders  = []pathProvider{systemPaths{}}
	foreignProviders = []pathProvider{foreignPaths{}}
)

// baseRel is a relation whose access paths are being collected. A search has only one, since the join search asks for paths
// very often: it is valid until the next call of accessPaths or orderedPaths, and providers must call neither.
type baseRel struct {
	search *Search
	ref    *logical.TableRef
	rows   float64                // before predicates; not set when an order is asked for
	own    map[expr.ColumnID]bool // the columns of ref; likewise
	outer  map[expr.ColumnID]bool // columns that a nested loop supplies; if not nil, only parameterized paths are wanted

	// For stored tables only:
	hint      *hint.Hint
	table     *desc.Relation // as of the snapshot
	columns   []plan.Column  // that the query needs
	numbers   []int16        // of columns
	places    []desc.IndexKey
	selected  float64    // rows after predicates
	seqCost   float64    // of a sequential scan, even if that is not among paths
	unordered *plan.Scan // the path chosen earlier, when an order is asked for

	paths   []plan.Node
	ordered []*plan.Scan
	buffer  [3]plan.Node // initial storage of paths
}

func (r *baseRel) add(n plan.Node) { r.paths = append(r.paths, n) }

// newScan returns a scan of a stored table that has no method and no cost yet.
func (r *baseRel) newScan(predicates []expr.Expr) *plan.Scan {
	n := &plan.Scan{Table: r.table, Alias: r.ref.Alias, Ref: r.ref, Of: r.ref.Of, Numbers: r.numbers, Given: predicates, Places: r.places}
	n.Out, n.Est.Rows = r.columns, r.selected
	return n
}

// collect calls providers, with the relation's scan hint in place of the settings.
func (r *baseRel) collect(providers []pathProvider, predicates, order []expr.Expr) error {
	s, limit := r.search, 0.0
	if s.wanted != nil {
		limit = s.wanted.top
	}
	if r.hint != nil {
		defer s.obey(r.hint)()
	}
	for _, p := range providers {
		if err := p.Paths(r, predicates, order, limit); err != nil {
			return err
		}
	}
	return nil
}

// accessPaths collects the paths of a relation without children. There is at least one unless outer is set.
func (s *Search) accessPaths(f *logical.TableRef, predicates []expr.Expr, outer map[expr.ColumnID]bool) (*baseRel, error) {
	rel := &s.rel
	*rel = baseRel{search: s, ref: f, outer: outer}
	rel.paths = rel.buffer[:0]
	if rows, ok := s.system(f.Relation); ok {
		rel.rows = rows
		return rel, rel.collect(systemProviders, predicates, nil)
	}
	if rel.rows, rel.own = s.rows(f.Relation), s.ownColumns(f); f.Relation.Source != nil {
		return rel, rel.collect(foreignProviders, predicates, nil)
	}
	rel.hint, rel.table = s.scanHint(f), f.Relation.At(s.opts.Snapshot)
	rel.columns, rel.numbers = s.readColumns(f)
	rel.places, rel.selected = s.places(rel.table), s.selected(rel.rows, predicates)
	if s.opts.RowFactor != nil && f.Of == nil {
		rel.selected = max(min(rel.selected*s.opts.RowFactor([]string{f.Alias}), rel.rows), 1)
	}
	if err := rel.collect(tableProviders, predicates, nil); err != nil {
		return nil, err
	}
	if rel.hint != nil {
		rel.paths = slices.DeleteFunc(rel.paths, func(n plan.Node) bool {
			scan, ok := n.(*plan.Scan)
			return ok && len(s.allowed(rel.hint, []*plan.Scan{scan}, true)) == 0
		})
		rel.ordered = s.allowed(rel.hint, rel.ordered, false)
	}
	if subqueries := s.subqueryCost(rel.rows, predicates); subqueries > 0 {
		for _, n := range rel.paths {
			n.Estimate().Total += subqueries
		}
		for _, n := range rel.ordered {
			if !slices.Contains(rel.paths, plan.Node(n)) {
				n.Est.Total += subqueries
			}
		}
	}
	return rel, nil
}

// orderedPaths returns the alternatives to a scan that may be ordered by some values, read forwards. They are shared, and must be
// copied before they enter a plan.
func (s *Search) orderedPaths(scan *plan.Scan, order []expr.Expr) []*plan.Scan {
	if len(s.indexesOf(scan.Table)) == 0 {
		return nil
	}
	if order == nil {
		order = []expr.Expr{}
	}
	rel := &s.rel
	*rel = baseRel{search: s, ref: scan.Ref, table: scan.Table, columns: scan.Out, numbers: scan.Numbers, places: scan.Places,
		selected: scan.Est.Rows, unordered: scan, hint: s.scanHint(&logical.TableRef{Alias: scan.Alias, Of: cmp.Or(scan.Of, scan.Ref)})}
	if rel.collect(tableProviders, scan.Given, order) != nil {
		return nil // the caller sorts instead
	}
	return s.allowed(rel.hint, rel.ordered, false)
}

// cheapestPath returns the first path of the lowest total cost, or nil.
func cheapestPath(paths []plan.Node) (chosen plan.Node) {
	for _, p := range paths {
		if chosen == nil || p.Estimate().Total < chosen.Estimate().Total {
			chosen = p
		}
	}
	return chosen
}
