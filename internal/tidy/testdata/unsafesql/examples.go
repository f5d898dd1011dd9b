// Package unsafesql has what TestSQLIsBuiltSafely must report, on the marked lines, and what it must accept.
package unsafesql

import (
	"encoding/json"
	"fmt"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types/safesql"
)

type holder struct{ table string }

func run(s ext.Session, sql string) { s.Run(ext.Query{SQL: sql}) }

func parenthesized(text string) string { return "(" + text + ")" }

func examples(s ext.Session, conn ext.Conn, r *desc.Relation, args ext.Row) {
	s.System("SELECT $1", parenthesized(r.Name))
	run(s, parenthesized(safesql.Format("TABLE %s", safesql.Ident(r.Name)).String()))
	run(s, safesql.Unchecked(args.Text(0)).String())

	s.System("TABLE " + r.Name)                          // unsafe
	run(s, fmt.Sprintf("TABLE %q", args.Text(0)))        // unsafe
	run(s, parenthesized(strings.Join(r.Options, ", "))) // unsafe
	h := holder{r.Name}                                  // unsafe
	conn.Exec(s.Context(), "TABLE "+h.table)
	var b strings.Builder
	b.WriteString(r.Name) // unsafe
	system := s.System
	system(b.String())
	var decoded string
	json.Unmarshal(nil, &decoded) // unsafe
	run(s, decoded)
	name := func() string { return r.Name } // unsafe
	run(s, name())

	run(s, textutil.Commas(r.Options, ext.QuoteName))
	run(s, textutil.Commas(r.Options, parenthesized))       // unsafe
	run(s, textutil.Join(r.Options, " ", parenthesized))    // unsafe
	run(s, textutil.Join(r.Options, r.Name, ext.QuoteName)) // unsafe
	run(s, sliceutil.Map(r.Options, parenthesized)[0])      // unsafe
	run(s, textutil.When(true, r.Name))                     // unsafe
}
