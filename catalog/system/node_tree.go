package system

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// pg_rewrite.ev_action has the form of PostgreSQL's trees, and of their fields those that tools look for: which relations a rule
// names, and which of their columns a view shows. PostgREST and Supabase find the keys of views by these.

// viewTree returns the pg_node_tree of a view's rule.
func viewTree(r *desc.Relation) string {
	var targets []string
	for i := range r.Columns {
		var from desc.ColumnOrigin
		if i < len(r.View.Origins) {
			from = r.View.Origins[i]
		}
		targets = append(targets, fmt.Sprintf("{TARGETENTRY :expr <> :resno %d :resname %s :ressortgroupref 0 :resorigtbl %d :resorigcol %d :resjunk false}",
			i+1, treeToken(r.Columns[i].Name), from.Relation, from.Column))
	}
	return queryTree(r, r.Depends, targets)
}

// queryTree returns one pg_node_tree for all actions of a rule.
func queryTree(r *desc.Relation, needs []desc.Need, targets []string) string {
	named := []types.OID{r.OID, r.OID} // OLD and NEW
	for _, n := range needs {
		if n.On.Class == desc.ClassRelation && !slices.Contains(named, n.On.OID) {
			named = append(named, n.On.OID)
		}
	}
	tables := sliceutil.Map(named, func(oid types.OID) string {
		return fmt.Sprintf("{RANGETBLENTRY :rtekind 0 :relid %d :lateral false}", oid)
	})
	return "({QUERY :canSetTag true :rtable " + treeList(tables) + " :targetList " + treeList(targets) + " :stmt_len 0})"
}

func treeList(nodes []string) string {
	if len(nodes) == 0 {
		return "<>"
	}
	return "(" + strings.Join(nodes, " ") + ")"
}

// treeToken escapes the characters of a name that are special in a node tree.
func treeToken(name string) string {
	var b strings.Builder
	for i, c := range name {
		if strings.ContainsRune(" \n\t(){}\\", c) || i == 0 && strings.ContainsRune(`<"0123456789`, c) {
			b.WriteByte('\\')
		}
		b.WriteRune(c)
	}
	return b.String()
}

// withVarNodes puts before an index expression the VAR nodes of the columns that it reads, by which tools find a column's indexes.
func withVarNodes(table *desc.Relation, stored string) any {
	var nodes []string
	for t := range token.All(stored) {
		if t.Kind == token.Column && table != nil && t.Number > 0 && int(t.Number) <= len(table.Columns) {
			c := &table.Columns[t.Number-1]
			nodes = append(nodes, fmt.Sprintf("{VAR :varno 1 :varattno %d :vartype %d :vartypmod %d}", t.Number, c.Type, c.Mod))
		}
	}
	if nodes == nil {
		return orNull(stored)
	}
	return treeList(nodes) + " " + stored
}
