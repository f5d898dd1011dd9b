package citus

import (
	"context"
	"net"

	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/feature/scale/rebalance"
	"datapunk/kv/shard"
	"datapunk/sql/function"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// tableRows lists each table with its distribution column and colocation. A reference table has neither.
func tableRows(s ext.Session, _ ext.Row) (rows []ext.Row, err error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for _, t := range managedTables(c) {
		row := ext.Row{t.OID, ext.NullIf(t.spec.Column, ""), 0, 1}
		if colocation, _ := rebalance.ColocationOf(s, t.Relation); colocation != nil {
			row[2], row[3] = colocation.ID, len(colocation.Shards)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// groupRows lists each group with its leader's host and port, and whether it has a leader.
func groupRows(s ext.Session, _ ext.Row) (rows []ext.Row, err error) {
	t := shard.Of(s.Store())
	if t == nil {
		return nil, nil
	}
	groups, err := t.DB().Node().Groups.List(function.Pinned(s.Context()))
	for _, g := range groups {
		row := ext.Row{g.ID, nil, nil, false}
		for _, replica := range g.Replicas {
			if replica.Node != g.Leader {
				continue
			}
			host, port, err := net.SplitHostPort(replica.Address)
			if err != nil { // outside a cluster
				host, port = "localhost", s.Setting("port")
			}
			row[1], row[2], row[3] = host, port, true
		}
		rows = append(rows, row)
	}
	return rows, err
}

// bucketOf returns the bucket of a value, given as text, in a table. It is 0 in a reference table.
func bucketOf(s ext.Session, args ext.Row) (any, error) {
	t, err := findTable(s, args.Text(0))
	switch {
	case err != nil || t.spec.Reference:
		return 0, err
	case !t.managed():
		return nil, t.errNotDistributed()
	case args[1] == nil:
		return nil, invalid("the distribution value cannot be null")
	}
	_, column := t.Column(t.spec.Column)
	value := vector.New(t.catalog.Type(column.Type).Root(), 1)
	if err := format.ParseText(s.Env().Format, value.Type, column.Mod, args.Text(1), value, 0); err != nil {
		return nil, err
	}
	return distribution.Bucket(value, 0), nil
}

// planOptions reads a table and a threshold, which may be null.
func planOptions(s ext.Session, args ext.Row) (o rebalance.Options, err error) {
	if threshold, given := args[1].(float64); given {
		if o.Threshold = &threshold; !(threshold >= 0 && threshold <= 1) {
			return o, invalid("threshold must be between 0 and 1")
		}
	}
	if args[0] == nil {
		return o, nil
	}
	t, err := findTable(s, args.Text(0))
	if err != nil {
		return o, err
	}
	c, err := rebalance.ColocationOf(s, t.Relation)
	if err == nil {
		o.Colocation = c.ID
	}
	return o, err
}

// plannedMoves lists the colocation, first bucket, source and target of each shard that a rebalance would move.
func plannedMoves(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	o, err := planOptions(s, args)
	if err != nil {
		return nil, err
	}
	steps, err := rebalance.Plan(s, o)
	for _, step := range steps {
		if step.Action == rebalance.MoveShards {
			for _, moved := range step.Shards {
				rows = append(rows, ext.Row{step.Colocation, moved.First, step.From, step.To})
			}
		}
	}
	return rows, err
}

// rebalanceNow runs a job that ends with the statement.
func rebalanceNow(s ext.Session, args ext.Row) error {
	o, err := planOptions(s, args)
	if err != nil {
		return err
	}
	return rebalance.Control(s, func(ctx context.Context, r *rebalance.Rebalancer) error {
		if id, err := r.Start(ctx, o); id == 0 {
			return err
		}
		err := r.Wait(ctx)
		if ctx.Err() != nil {
			r.Stop(ctx)
		}
		return err
	})
}
