package search

import (
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/prune"
)

// A table from which others inherit is read by reading them all. Each gives the columns of the
// one that the query names, under the same IDs, wherever it has them itself: so the conditions
// hold for all of them as they are.

// members lists the tables that a reference stands for, nil if it is one alone. later leaves some of them out when the
// statement runs.
func (s *Search) members(f *logical.TableRef, conds []expr.Expr) (list []*logical.TableRef, later *prune.Filter) {
	if f.Only || len(f.Relation.Children) == 0 {
		return nil, nil
	}
	s.divided = s.divided || f.Relation.Partition != nil
	leaves, later, known := s.pruned(f, conds)
	if !known {
		leaves = partition.Under(s.catalog, f.Relation).Leaves
	}
	list = []*logical.TableRef{}
	for _, r := range leaves {
		if r.TempOfOther(s.opts.TempSchema) {
			continue
		}
		if m := member(f, r, len(list)+1); s.opts.Checks == ChecksOfNone || !s.excluded(m, conds) {
			list = append(list, m)
		}
	}
	return list, later
}

// member is a reference to one of the tables.
func member(f *logical.TableRef, r *desc.Relation, n int) *logical.TableRef {
	m := *f
	m.Relation, m.Alias, m.Only, m.Of = r, f.Alias+"_"+strconv.Itoa(n), true, f
	m.Cols = make([]logical.Col, len(f.Cols))
	for i, c := range f.Cols {
		if m.Cols[i] = c; c.Number > 0 {
			m.Cols[i].Number, _ = r.Column(f.Relation.Columns[c.Number-1].Name)
		}
	}
	return &m
}

// family appends what the members give; no node if one of them has none.
func (s *Search) family(f *logical.TableRef, members []*logical.TableRef, later *prune.Filter, read func(*logical.TableRef) (plan.Node, error)) (plan.Node, error) {
	if len(members) == 0 {
		none := &plan.Values{}
		for _, c := range f.Cols {
			if s.needed[c.ID] {
				none.Out = append(none.Out, column(c))
			}
		}
		return none, nil
	}
	a := &plan.Append{Family: true, Prune: later}
	for _, m := range members {
		a.Leaves = append(a.Leaves, m.Relation.OID)
		n, err := read(m)
		if err != nil || n == nil {
			return nil, err
		}
		a.List = append(a.List, n)
		e := n.Estimate()
		a.Est.Rows += e.Rows
		a.Est.Total += e.Total
	}
	if len(a.List) == 1 {
		plan.Walk(a.List[0], func(n plan.Node) {
			if scan, ok := n.(*plan.Scan); ok && scan.Of == f {
				scan.Alias = f.Alias
			}
			if scan, ok := n.(*plan.ForeignScan); ok && scan.Of == f {
				scan.Alias = f.Alias
			}
		})
		return a.List[0], nil
	}
	a.Out = a.List[0].Output()
	s.noteParts(f, members, a)
	return a, nil
}

// parts are how many rows the members of a family have, and what is known of each column.
type parts struct {
	rows    float64
	columns map[expr.ColumnID]*partsColumn
}

// partsColumn is a column in the members that have statistics of it. Empty ones, as for the months to come, have none.
type partsColumn struct {
	rows, distinct []float64
	largest        estimate.Column
}

func (p *parts) add(s *Search, f *logical.TableRef, rows float64) {
	p.rows += rows
	for _, c := range f.Cols {
		k := s.columns[c.ID]
		if k.Stats == nil || !s.needed[c.ID] {
			continue
		}
		if p.columns == nil {
			p.columns = map[expr.ColumnID]*partsColumn{}
		}
		all := p.columns[c.ID]
		if all == nil {
			all = &partsColumn{}
			p.columns[c.ID] = all
		}
		all.rows, all.distinct = append(all.rows, rows), append(all.distinct, min(k.Stats.DistinctOf(rows), rows))
		if k.Rows > all.largest.Rows {
			all.largest = k
		}
	}
}

// together notes what is known of the family's columns: what is known of the largest member's, but for the numbers of rows and
// values. Those of a partition key are in one partition each.
func (p *parts) together(s *Search, f *logical.TableRef) {
	for _, c := range f.Cols {
		k, known := s.columns[c.ID]
		if !known {
			continue
		}
		if all := p.columns[c.ID]; all != nil {
			k = all.largest
			stats := *k.Stats
			if stats.Distinct = estimate.Union(all.rows, all.distinct); keyOf(f.Relation.Partition, c.Number) {
				stats.Distinct = 0
				for _, n := range all.distinct {
					stats.Distinct += n
				}
			}
			k.Stats, k.Part = &stats, true
		}
		k.Rows, k.Unique = p.rows, false
		s.columns[c.ID] = k
	}
}

func keyOf(p *desc.PartitionDef, column int16) bool {
	return p != nil && column > 0 && slices.ContainsFunc(p.Keys, func(k desc.PartitionKey) bool { return k.Column == column })
}

// united notes the same of the columns of a UNION, where its larger side has statistics.
func (s *Search) united(op *logical.SetOp, out []plan.Column, left, right plan.Node) {
	for i, c := range out {
		larger, smaller := s.columns[left.Output()[i].ID], s.columns[right.Output()[i].ID]
		larger.Rows, smaller.Rows = max(larger.Rows, left.Estimate().Rows), max(smaller.Rows, right.Estimate().Rows)
		larger, smaller = s.narrowedColumn(larger), s.narrowedColumn(smaller)
		if larger.Rows < smaller.Rows {
			larger, smaller = smaller, larger
		}
		if larger.Stats == nil {
			continue
		}
		stats := *larger.Stats
		stats.Distinct = estimate.Union([]float64{larger.Rows, smaller.Rows}, []float64{estimate.Distinct(larger), estimate.Distinct(smaller)})
		s.columns[c.ID] = estimate.Column{Stats: &stats, Rows: larger.Rows + smaller.Rows, Part: true, Of: op, Env: larger.Env, ID: c.ID}
	}
}

// narrowedColumn is what is known of a column whose own conditions have left it fewer values.
func (s *Search) narrowedColumn(c estimate.Column) estimate.Column {
	if c.Stats == nil || len(c.Given) == 0 {
		return c
	}
	return estimate.Kept(c, c.Rows, s.find)
}
