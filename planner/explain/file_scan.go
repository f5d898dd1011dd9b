package explain

import (
	"strings"

	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
)

// fileScan describes a scan of files.
func (m *builder) fileScan(n *Node, x *plan.FileScan) {
	name := x.Rows.Function
	n.Type = "Function Scan on " + m.ident(name)
	if x.Alias != name {
		n.Type += " " + m.ident(x.Alias)
	}
	n.field("Node Type", "Function Scan")
	n.field("Function Name", name)
	n.field("Alias", x.Alias)
	if m.options.Verbose {
		n.add("Function Call", m.text(x.Rows))
	} else if args := x.Rows.Args; x.Rows.Spare > 0 {
		given := sliceutil.Map(args[len(args)-x.Rows.Spare:], m.text)
		n.add("Params Evaluated", strings.Join(given, ", "))
	}
	if m.options.Below != nil {
		if below := m.options.Below(x); below != nil {
			n.Children = append(n.Children, below)
		}
	}
	if len(x.Filter) > 0 {
		n.add("Filter", m.conds(x.Filter))
	}
}
