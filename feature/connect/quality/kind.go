package quality

import (
	"strconv"
	"time"

	"datapunk/ext"
	"datapunk/ext/object"
)

var objectKinds = []ext.ObjectKind{{
	Name: "quality check", Creator: "datapunk.add_quality_check", Pause: func(r ext.Record) { delete(r, "schedule") },
	Work:  &ext.ObjectWork{Job: "id", State: object.Unscheduled},
	Root:  ext.ObjectTable{Name: "datapunk_quality.checks", Rules: checkRules, Owner: "owner", References: []ext.Reference{{Column: "query", Form: ext.SQLText, Context: "search_path"}}},
	Parts: []ext.ObjectTable{{Name: "datapunk_quality.results", Class: ext.StatusState, Links: []ext.Link{{Column: "check_id", Key: "id"}}}},
}, {
	Name: "expectation", Query: `SELECT concat(tgrelid::regclass, ' ', tgname), relowner, pg_get_triggerdef(t.oid), tgrelid, tgname
		FROM pg_trigger t JOIN pg_class c ON c.oid = tgrelid WHERE tgparentid = 0 AND tgfoid = ` + strconv.Itoa(int(triggerFunction)),
	Drop: func(s ext.Session, r ext.Record) error {
		_, err := dropExpectation(s, ext.Row{r["relation"], r["key"]})
		return err
	},
}}

var checkRules = ext.ObjectRules{Valid: []string{object.Duration("schedule", time.Second)}}
