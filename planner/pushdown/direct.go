package pushdown

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/sql/fdw"
	"datapunk/sql/logical"
)

// modifyDirectly replaces the scans of an UPDATE or DELETE by remote statements that do the whole work, if nothing local needs the
// rows. The node above stays for statement triggers and local partitions.
func (p *Pass) modifyDirectly(at *plan.Node, command fdw.Command, change *logical.Change) {
	if a, ok := (*at).(*plan.Append); ok && a.Family {
		for _, input := range inputs(a) {
			p.modifyDirectly(input, command, change)
		}
	}
	n, ok := (*at).(*plan.ForeignScan)
	if !ok || !n.Target || p.needsRows(n, command, change) {
		return
	}
	if _, ok := n.Wrapper.(fdw.DirectModifier); !ok {
		return
	}
	t := p.newTranslator()
	r := t.relation(n, nil)
	t.checkFiltered(r)
	sql := "DELETE FROM " + r.from
	if command == fdw.Update {
		var assignments []string
		for i, value := range change.Values {
			number, _ := n.Table.Column(change.Table.Relation.Columns[change.Columns[i]-1].Name)
			assignments = append(assignments, n.Source.Columns[n.Foreign.Index(number)].Name+" = "+t.Untyped(value, r.columns))
		}
		sql = "UPDATE " + r.from + clause(" SET ", assignments, ", ")
	}
	if t.Refusal == "" {
		scan := t.replacement(n)
		scan.Remote.Rows.Direct = command
		t.setSQL(scan, n, sql+clause(" WHERE ", r.where, " AND "))
		*at = scan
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
	return len(change.Returning)+len(change.Updated) > 0 ||
		slices.ContainsFunc(change.Checks, func(c logical.CheckExpr) bool { return c.View != nil }) ||
		command == fdw.Update && slices.ContainsFunc(n.Foreign.Columns, func(c fdw.Column) bool { return c.Generated })
}
