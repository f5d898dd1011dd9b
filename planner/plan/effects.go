package plan

import (
	"strings"

	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// Effects returns the side effects of running a tree.
func Effects(root Node) (found logical.Effects) {
	Walk(root, func(n Node) { found |= NodeEffects(n) })
	return found
}

// RescansDiffer reports whether a plan without outer references must run again for each outer row. As in PostgreSQL, a
// function in FROM is no reason, even if it is volatile: its result is kept until its arguments change.
func RescansDiffer(root Node) (differ bool) {
	Walk(root, func(n Node) {
		if f, ok := n.(*FunctionScan); ok {
			n = &FunctionScan{Filter: f.Filter}
		}
		differ = differ || !NodeEffects(n).Repeatable()
	})
	return differ
}

// NodeEffects returns the side effects of one node, such as writing or locking rows, without those of its inputs.
func NodeEffects(n Node) (found logical.Effects) {
	switch n := n.(type) {
	case *Insert, *Update, *Delete, *Merge, *InsteadOf:
		found = logical.Writes
	case *LockRows:
		found = logical.LocksRows
	case *CTEScan:
		if !n.CTE.Changes {
			found = n.CTE.Effects.OfReader()
		}
	}
	Expressions(n, func(e expr.Expr) { found |= logical.EffectsOf(e) })
	return found
}

// SetsConfig reports whether a node calls the SQL function set_config for a setting whose name the callback match
// accepts. If the name is not a constant, and so is unknown until run time, match is called with "".
func SetsConfig(n Node, match func(name string) bool) (found bool) {
	Expressions(n, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if call, ok := e.(*expr.Call); ok && call.Func.Name == "set_config" && call.Func.IsBuiltin() {
				name := ""
				if c, ok := call.Args[0].(*expr.Const); ok && !c.Value.Null(0) {
					name = strings.ToLower(c.Value.String(0))
				}
				found = found || match(name)
			}
			return !found
		})
	})
	return found
}
