package monitor

import (
	"encoding/json"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/ml/pgml/registry"
)

// modelLog is the logged predictions of one model.
type modelLog struct {
	s              ext.Session
	project, model int64
	width          int
}

// scan streams the features of the predictions that meet a constant condition on the span $3.
func (l modelLog) scan(condition string, span any, each func(values []any) error) error {
	return l.s.As(desc.Superuser, func() error {
		_, err := l.s.Run(ext.Query{SQL: "SELECT features FROM pgml.predictions WHERE project_id = $1 AND model_id = $2 AND " + condition,
			Args: []any{l.project, l.model, span}, Each: func(r ext.Row) error {
				values := make([]any, 0, l.width)
				if err := json.Unmarshal([]byte(r.Text(0)), &values); err != nil || len(values) != l.width {
					return err
				}
				return each(values)
			}})
		return err
	})
}

// drift returns no rows without a deployed model, a baseline, or a prediction in the span.
func drift(s ext.Session, p *registry.Project, args ext.Row) (rows []ext.Row, err error) {
	id, err := p.Deployed(s)
	if id == 0 {
		return nil, err
	}
	m, err := p.Load(s, id)
	if err != nil {
		return nil, err
	}
	names, span := featureNames(m), args[1]
	log := modelLog{s, p.ID, id, len(names)}
	histograms, err := trainingBaseline(s, id, m)
	if err == nil && len(histograms) != len(names) {
		histograms, err = loggedBaseline(log, span)
	}
	if histograms == nil {
		return nil, err
	}
	err = log.scan("created_at >= statement_timestamp() - $3", span, func(values []any) error {
		for i, v := range values {
			histograms[i].add(v)
		}
		return nil
	})
	if err != nil || histograms[0].rows == 0 {
		return nil, err
	}
	for i, h := range histograms {
		rows = append(rows, h.report(names[i]))
	}
	return rows, nil
}

func (h *histogram) report(name string) ext.Row {
	var ks, drifted any
	if distance, _, ok := h.ks(); ok {
		ks = distance
	}
	if h.rows >= minPredictions {
		drifted = h.drifted()
	}
	psi, _ := h.psi()
	return ext.Row{name, int64(h.rows), h.missing / h.rows, psi, ks, drifted}
}
