package explaincmd

import (
	"encoding/json"
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestOptionsAndOutput(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	parse := func(options string) (Options, error) {
		sql := "EXPLAIN (" + options + ") SELECT"
		return ParseOptions(sql, s.Parse(sql).Node.GetExplainStmt().Options)
	}
	_, err := parse("TIMING")
	s.Fails(err, pgerr.InvalidParameterValue)
	o, err := parse("ANALYZE, SUMMARY off, FORMAT json")
	s.Equal("true false json <nil>", o.Timing, o.summary, o.column.Name, err)
	out := Output{Options: o}
	out.AddUtility("Notify", "NOTIFY")
	var list []string
	s.Must(json.Unmarshal([]byte(out.lines()[0]), &list))
	s.Equal("[Notify]", list)
	out = Output{}
	out.EndRewrite()
	s.Equal("[Query rewrites to nothing]", out.lines())
}
