package incremental

import (
	"time"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/types"
)

// maxLag is the age of a queued change from which its view is reported.
const maxLag = 5 * time.Minute

const staleHint = "datapunk.incremental_views has the cause. Remove it, and use REFRESH MATERIALIZED VIEW."

func health(s ext.Session) (list []ext.Problem, _ error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for _, state := range catalog.DataflowStates(c) {
		view := c.Relation(state.Dataflow.View)
		p := ext.Problem{Kind: "materialized view", Name: ext.QualifiedName(c, view), Owner: view.Owner, Hint: staleHint}
		stale, err := staleSource(s, c, view.OID)
		if err != nil {
			return nil, err
		}
		switch _, oldest, _, err := maintainerOf(s).Status(state); {
		case err != nil:
			return nil, err
		case stale == view.OID:
			p.State = "is stale"
		case stale != 0:
			p.State = "reads a stale view"
		case oldest != 0 && s.Host().Now().Sub(timeOf(oldest)) > maxLag:
			p.State, p.Hint = "is over 5 minutes behind", "See its job in datapunk.jobs, or call datapunk.catch_up."
		default:
			continue
		}
		list = append(list, p)
	}
	return list, nil
}

// staleSource returns a view itself if it is stale, or else a stale view that feeds it, or 0.
func staleSource(s ext.Session, c catalog.Snapshot, view types.OID) (types.OID, error) {
	state := catalog.DataflowState(c, view)
	if state == nil {
		return 0, nil
	}
	if _, _, reason, err := maintainerOf(s).Status(state); reason != "" || err != nil {
		return view, err
	}
	for _, f := range state.Dataflow.Feeds {
		if stale, err := staleSource(s, c, f.Table); stale != 0 {
			return stale, err
		}
	}
	return 0, nil
}
