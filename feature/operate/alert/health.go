package alert

import "datapunk/ext"

// evaluationKey marks the context of an alert's query.
type evaluationKey struct{}

// health lists the alerts that fire, or cannot be evaluated or delivered. An alert's query sees no firing ones, or an alert on
// datapunk.health would keep itself firing.
func health(s ext.Session) (problems []ext.Problem, err error) {
	_, err = visibleRows(func(a *alert, _ bool) []ext.Row {
		p := ext.Problem{Kind: "alert", Name: a.name, Owner: a.owner.OID, Hint: "See datapunk.alerts."}
		switch {
		case a.stopped() != "" || a.refusal != "":
			return nil
		case a.status.State == firing && s.Context().Value(evaluationKey{}) == nil:
			p.State = "is firing"
		case a.status.QueryError != "":
			p.State = "cannot be evaluated"
		case a.status.DeliveryError != "":
			p.State = "cannot be delivered"
		default:
			return nil
		}
		problems = append(problems, p)
		return nil
	})(s, nil)
	return problems, err
}
