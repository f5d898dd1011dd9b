package alert

import (
	"cmp"
	"time"

	"datapunk/ext"
	"datapunk/ext/object"
)

var objectKinds = []ext.ObjectKind{{
	Name: "alert", Creator: "datapunk.create_alert", Operable: true, Installation: "installation",
	Work: &ext.ObjectWork{State: objectState, Switch: object.ByName(pause, resume)},
	Is:   func(r ext.Record) bool { return r["dropped"] != "t" },
	Root: ext.ObjectTable{Name: "datapunk_alert.alerts", Rules: alertRules, Owner: "owner", Status: []string{"paused", "dropped", "status"},
		References: []ext.Reference{{Column: "query", Form: ext.SQLText, Context: "search_path"}}},
	Drop: func(s ext.Session, r ext.Record) error { _, err := drop(s, ext.Row{r["name"]}); return err },
}}

var alertRules = ext.ObjectRules{Check: checkDefinition, Valid: []string{object.Duration("for_time", 0),
	object.Duration("schedule", 10*time.Millisecond), object.Duration("timeout", 10*time.Millisecond), "NOT dropped"}}

func checkDefinition(_ ext.Session, r ext.Record) error {
	a := &alert{query: r["query"]}
	return cmp.Or(a.parseLabels(r["labels"]), a.parseQuery(), object.Decode(r, "status", &a.status))
}

func objectState(_ ext.Session, r ext.Record) (string, error) {
	var st status
	switch err := object.Decode(r, "status", &st); {
	case r["paused"] == "t":
		return object.Paused, nil
	case err != nil || st.QueryError != "" || st.DeliveryError != "":
		return object.Failing, nil
	case st.State == firing:
		return firing, nil
	}
	return "", nil
}
