package pushdown

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/textutil"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/logical"
)

// modifyDirectly pushes a whole UPDATE or DELETE down to the foreign server, like the direct modification of
// postgres_fdw. It replaces *at, the input of the modifying node, by a scan that runs the remote statement. That is
// possible only if nothing local, such as a row trigger, needs the old rows. The modifying node stays, for statement
// triggers, RETURNING and any local partitions.
func (p *Pass) modifyDirectly(at *plan.Node, command fdw.Command, change *logical.Change) {
	if a, ok := (*at).(*plan.Append); ok && a.Family {
		for _, input := range inputs(a) {
			p.modifyDirectly(input, command, change)
		}
		return
	}
	t := p.newTranslator()
	t.direct = true
	r := t.relation(*at, nil)
	if t.checkFiltered(r); t.Refusal != "" || !r.target || r.limit != "" {
		return
	}
	i := slices.IndexFunc(t.scans, func(n *plan.ForeignScan) bool { return n.Target })
	t.scans[0], t.scans[i] = t.scans[i], t.scans[0]
	if _, ok := t.scans[0].Wrapper.(fdw.DirectModifier); !ok || p.needsRows(t.scans[0], command, change) {
		return
	}
	scan, sql := t.replacement(*at), t.modifySQL(r, command, change)
	if len(change.Returning) > 0 {
		t.skipUnreturned(r, change)
		sql += " RETURNING " + strings.Join(t.outputs(scan, r, nil), ", ")
	}
	scan.Remote.Rows.Query.Command = command
	if t.setSQL(scan, *at, sql); t.Refusal == "" {
		*at = scan
	}
}

// skipUnreturned makes a remote UPDATE or DELETE return NULL for the target's columns that the local RETURNING list
// does not use, which saves transferring them.
func (t *translator) skipUnreturned(r *relation, change *logical.Change) {
	used, names := columnSet{}, map[string]bool{}
	for _, target := range change.Returning {
		expr.Columns(target.Expr, used)
	}
	for _, c := range slices.Concat(change.Table.Cols, change.NewRow) {
		if c.Number > 0 && used[c.ID] {
			names[change.Table.Relation.Columns[c.Number-1].Name] = true
		}
	}
	for _, id := range t.marked {
		if c := r.columns[id]; !names[c.Field.Column] && change.Versions[1] == nil {
			c.Fetch = "NULL"
			r.columns[id] = c
		}
	}
}

func (t *translator) modifySQL(r *relation, command fdw.Command, change *logical.Change) string {
	n, where := t.scans[0], textutil.Clause(" WHERE ", r.where, " AND ")
	if command == fdw.Delete {
		return "DELETE FROM " + r.from + textutil.Clause(" USING ", r.using, ", ") + where
	}
	var assignments []string
	for i, value := range change.Values {
		number, _ := n.Table.Column(change.Table.Relation.Columns[change.Columns[i]-1].Name)
		assignments = append(assignments,
			n.Source.Columns[n.Foreign.Index(number)].Name+" = "+t.Untyped(t.inline(r, value), r.columns))
	}
	return "UPDATE " + r.from + textutil.Clause(" SET ", assignments, ", ") + textutil.Clause(" FROM ", r.using, ", ") + where
}

// joinTarget translates a join in which one side is the target table of a remote UPDATE or DELETE. The other side of an
// inner join goes into UPDATE … FROM or DELETE … USING, and a semi-join or anti-join becomes [NOT] EXISTS.
func (t *translator) joinTarget(r *relation, kind logical.JoinKind, left, right *relation, on []string) {
	switch r.target, r.using = true, left.using; {
	case kind == logical.Inner:
		if r.where = slices.Concat(left.where, on); right.target {
			left, right = right, left
		}
		r.from, r.using = left.from, append(left.using, right.from)
	case left.target && (kind == logical.Semi || kind == logical.Anti):
		r.joinSQL(kind, left, right, on)
	default:
		t.Refuse("the target is within an outer join")
	}
}

func (p *Pass) needsRows(n *plan.ForeignScan, command fdw.Command, change *logical.Change) bool {
	event := map[fdw.Command]desc.Fires{fdw.Update: desc.OnUpdate, fdw.Delete: desc.OnDelete}[command]
	for _, oid := range slices.Concat(n.Table.Triggers, change.Table.Relation.Triggers) {
		t := p.Catalog.Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
		if t.Type&event != 0 && (t.Type&desc.ForRow != 0 || t.OldTable+t.NewTable != "") {
			return true
		}
	}
	return change.Versions[0] != nil || len(change.Updated) > 0 || len(n.Foreign.Columns) == 0 ||
		slices.ContainsFunc(change.Checks, func(c logical.CheckExpr) bool { return c.View != nil }) ||
		command == fdw.Update && slices.ContainsFunc(n.Foreign.Columns, func(c fdw.Column) bool { return c.Generated })
}
