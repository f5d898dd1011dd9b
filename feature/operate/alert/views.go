package alert

import (
	"cmp"
	"encoding/json"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/types"
)

var views = []ext.View{
	{OID: 15308, Name: "alerts", Grantee: ext.Public, Rows: visibleRows(alertRow),
		Comment: "The current role's alerts in this database. pg_read_all_stats sees all, without their results and error texts.",
		Columns: []ext.Column{
			{Name: "name", Type: types.Text, Comment: "The alert."},
			{Name: "state", Type: types.Text, Comment: "ok, pending, firing, resolved, failing (its query is) or paused."},
			{Name: "since", Type: types.Timestamptz, Comment: "When it entered that state."},
			{Name: "query", Type: types.Text, Comment: "Its condition."},
			{Name: "notify", Type: types.Text, Comment: "The channel, or the scheme and host of the URL."},
			{Name: "last_error", Type: types.Text, Comment: "Why the query or a notification fails; null once they succeed."},
			{Name: "owner", Type: types.Text, Comment: "The role as which it runs."},
			{Name: "for_time", Type: types.IntervalType, Comment: "How long it stays pending."},
			{Name: "schedule", Type: types.IntervalType, Comment: "The time between evaluations."},
			{Name: "timeout", Type: types.IntervalType, Comment: "The limit for one evaluation."},
			{Name: "labels", Type: types.JSONB, Comment: "Sent with each notification."},
			{Name: "summary", Type: types.Text, Comment: "Sent with each notification."},
			{Name: "last_evaluated", Type: types.Timestamptz, Comment: "When the query last ran. Known on the primary only."},
			{Name: "rows", Type: types.JSONB, Comment: "The first rows that it returned."},
			{Name: "undelivered", Type: types.Int4, Comment: "The number of notifications that wait to be sent."}}},
	{OID: 15312, Name: "alert_history", Grantee: ext.Public, Rows: visibleRows(historyRows),
		Comment: "The last 50 events of each alert that datapunk.alerts shows.",
		Columns: []ext.Column{
			{Name: "name", Type: types.Text, Comment: "The alert."},
			{Name: "event", Type: types.Int8, Comment: "The number of the event, from 1."},
			{Name: "at", Type: types.Timestamptz, Comment: "Its time."},
			{Name: "state", Type: types.Text, Comment: "firing or resolved; for errors of the query, failing or recovered."},
			{Name: "rows", Type: types.JSONB, Comment: "The first rows of the query."},
			{Name: "error", Type: types.Text, Comment: "The error of the query."},
			{Name: "delivered_at", Type: types.Timestamptz, Comment: "When the recipient accepted the notification."}}},
}

// visibleRows returns the Rows function of a view. own says whether the current role has the privileges of the alert's owner.
// A masked role has to be the owner itself, since the results of its groups may have raw values.
func visibleRows(rowsOf func(a *alert, own bool) []ext.Row) func(ext.Session, func(string) bool) ([]ext.Row, error) {
	return func(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
		snapshot, err := s.Catalog()
		if err != nil || s.Host() == nil {
			return nil, err
		}
		all, err := list(s, "NOT dropped ORDER BY name")
		for _, a := range all {
			own := privilege.Inherits(snapshot, s.User().OID, a.owner.OID)
			if !own && !privilege.Inherits(snapshot, s.User().OID, system.ReadAllStats) {
				continue
			}
			if current, found := running(s.Host()).Load(a.alertKey); found && !a.restored {
				a.status = current.(status)
			} else if err := a.loadStatus(s); err != nil {
				return nil, err
			}
			rows = append(rows, rowsOf(a, own && (!privilege.Masked(snapshot, s.User().OID) || a.owner.OID == s.User().OID))...)
		}
		return rows, err
	}
}

// private returns a text that only the owner may see, and otherwise null.
func private(text string, own bool) any {
	if !own {
		return nil
	}
	return ext.NullIf(text, "")
}

func alertRow(a *alert, own bool) []ext.Row {
	st := a.status
	state, since := cmp.Or(st.State, ok), any(st.Since)
	if a.stopped() != "" || a.refusal != "" {
		state, since = "paused", nil
	} else if st.QueryError != "" && state != firing {
		state, since = failing, st.FailingSince
	}
	labels, _ := json.Marshal(a.labels) // strings always encode
	return []ext.Row{{a.name, state, since, a.query, redacted(a.notify), private(cmp.Or(a.refusal, st.QueryError, st.DeliveryError), own),
		ext.NullIf(a.owner.Name, ""), a.forTime, a.schedule, a.timeout, string(labels), ext.NullIf(a.summary, ""), st.evaluated,
		private(string(st.Rows), own), len(st.undelivered())}}
}

func historyRows(a *alert, own bool) (rows []ext.Row) {
	for _, e := range a.status.Events {
		rows = append(rows, ext.Row{a.name, e.Number, e.At, e.State, private(string(e.Rows), own), private(e.Error, own), e.Delivered})
	}
	return rows
}
