package accesspath

import (
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/planner/planctx"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/prune"
	"datapunk/types/kernel"
)

// An inheritance tree or a partitioned table is scanned by an Append over its tables. Each outputs the parent's columns
// under the parent's column IDs, so the query's predicates apply to all of them unchanged.

// children returns a table reference for each partition or inheritance child of f that remains after partition pruning
// and constraint exclusion. The list is nil if f is a single table, and empty if all were pruned. later, if not nil,
// can prune more at run time, when parameter values are known.
func (s *Selector) children(f *logical.TableRef, conds []expr.Expr) (list []*logical.TableRef, later *prune.Filter) {
	if f.Only || len(f.Relation.Children) == 0 {
		return nil, nil
	}
	s.Partitioned = s.Partitioned || f.Relation.Partition != nil
	leaves, later, known := s.prunePartitions(f, conds)
	if !known {
		leaves = partition.Under(s.Catalog, f.Relation).Leaves
	}
	list = []*logical.TableRef{}
	for _, r := range leaves {
		if r.IsOtherSessionsTemp(s.Opts.TempSchema) {
			continue
		}
		if m := childRef(f, r, len(list)+1); s.Opts.Checks == planctx.ExcludeNone ||
			!s.excludedByConstraints(m, conds) {
			list = append(list, m)
		}
	}
	return list, later
}

// childRef returns the reference to the nth table of an inheritance tree.
func childRef(f *logical.TableRef, r *desc.Relation, n int) *logical.TableRef {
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

// appendChildren plans each of the partitions or inheritance children in members by calling read, and combines the
// plans in an Append. later is its filter for run-time pruning, or nil. It returns nil if read does for any child.
func (s *Selector) appendChildren(f *logical.TableRef, members []*logical.TableRef, later *prune.Filter,
	read func(*logical.TableRef) (plan.Node, error)) (plan.Node, error) {
	if len(members) == 0 {
		none := &plan.Values{}
		for _, c := range f.Cols {
			if s.Needed[c.ID] {
				none.Out = append(none.Out, clause.PlanColumn(c))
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
			if scan, ok := n.(*plan.Scan); ok && scan.Parent == f {
				scan.Alias = f.Alias
			}
			if scan, ok := n.(*plan.ForeignScan); ok && scan.Parent == f {
				scan.Alias = f.Alias
			}
		})
		return a.List[0], nil
	}
	a.Out = a.List[0].Output()
	s.recordPartitioning(f, members, a)
	return a, nil
}

// Partitioning describes an Append whose inputs are the partitions of a table, or their partitionwise joins.
type Partitioning struct {
	Table *desc.Relation
	// Inputs are the inputs, by the position of their partition. Pruned partitions are absent.
	Inputs map[int]plan.Node
	Refs   map[int]*logical.TableRef // nil for joins
	// Keys lists, for each partition key column (including those of subpartitions), the query columns that hold its
	// value. After a partitionwise inner join, these are the key columns of both tables.
	Keys [][]expr.ColumnID
}

// recordPartitioning records how the inputs of an Append are partitioned, if partitionwise plans are enabled.
func (s *Selector) recordPartitioning(f *logical.TableRef, members []*logical.TableRef, a *plan.Append) {
	if !s.Opts.PartitionJoin && !s.Opts.PartitionAggregate || f.Relation.Partition == nil || a.Prune != nil ||
		len(a.List) != len(members) || s.misplaced(f.Relation) {
		return
	}
	p := Partitioning{Table: f.Relation, Inputs: map[int]plan.Node{}, Refs: map[int]*logical.TableRef{}}
	for _, t := range partition.Under(s.Catalog, f.Relation).All {
		if t.Partition == nil {
			continue
		}
		for _, k := range t.Partition.Keys {
			if k.Column == 0 {
				return
			}
			n, _ := f.Relation.Column(t.Columns[k.Column-1].Name)
			at := slices.IndexFunc(f.Cols, func(c logical.Col) bool { return c.Number == n })
			if at < 0 || k.OpClassName != "" && !kernel.Bytewise(f.Cols[at].Type, f.Cols[at].Collation) {
				return // another operator class may put equal values into different partitions
			}
			p.Keys = append(p.Keys, []expr.ColumnID{f.Cols[at].ID})
		}
	}
	for pos, leaf := range partition.Under(s.Catalog, f.Relation).Leaves {
		if i := slices.Index(a.Leaves, leaf.OID); i >= 0 {
			p.Inputs[pos], p.Refs[pos] = a.List[i], members[i]
		}
	}
	if s.Partitionings == nil {
		s.Partitionings = map[plan.Node]Partitioning{}
	}
	s.Partitionings[a] = p
}
