package bind

import (
	"datapunk/sql/expr"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// ArgumentNamer keeps calls working whose positional arguments have moved since an earlier release. It returns the names of
// a call's arguments, or nil to leave them. A positional argument has the name "".
type ArgumentNamer func(o *Options, args []expr.Expr, names []string) []string

var argumentNamers = map[string]ArgumentNamer{}

// RegisterArgumentNamer sets the namer for the functions with a name. It is for init functions.
func RegisterArgumentNamer(function string, namer ArgumentNamer) { argumentNamers[function] = namer }

// argumentNames returns the result of a call's namer if a function accepts it, and otherwise names.
func (b *Binder) argumentNames(s *scope, parts []string, args []expr.Expr, names []string, n *pg.FuncCall) []string {
	if namer := argumentNamers[parts[len(parts)-1]]; namer != nil {
		if changed := namer(&b.Options, args, names); changed != nil {
			if _, _, err := b.findFunction(s, parts, args, changed, n); err == nil {
				return changed
			}
		}
	}
	return names
}
