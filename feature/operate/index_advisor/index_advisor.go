// Package index_advisor offers the advisor of package autoindex through the function of Supabase's extension (docs/guide/indexing.md).
package index_advisor

import (
	"embed"
	"encoding/json"

	"datapunk/ext"
	"datapunk/feature/operate/autoindex"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "index_advisor", Files: files, Functions: function.Table{"index_advisor": ext.SetFunction(advise)}})
}

// advise returns an error of the query in the last column.
func advise(s ext.Session, args ext.Row) ([]ext.Row, error) {
	var advice autoindex.Advice
	err := s.Try(func() (err error) { advice, err = autoindex.Advise(s, args.Text(0)); return err })
	if s.Context().Err() != nil && err != nil {
		return nil, err
	} else if err != nil {
		return s.System("SELECT NULL::jsonb, NULL::jsonb, NULL::jsonb, NULL::jsonb, '{}'::text[], ARRAY[$1::text]", pgerr.Of(err).Message)
	}
	statements, _ := json.Marshal(append([]string{}, advice.Statements...)) // cannot fail for strings
	return s.System(`SELECT old -> 'Startup Cost', new -> 'Startup Cost', old -> 'Total Cost', new -> 'Total Cost',
			ARRAY(SELECT jsonb_array_elements_text($3::jsonb)), '{}'::text[]
		FROM (VALUES ($1::jsonb #> '{0,Plan}', $2::jsonb #> '{0,Plan}')) plans (old, new)`, advice.Before, advice.After, string(statements))
}
