package train

import (
	"cmp"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/internal/pgerr"
)

// importanceByInput sums the features of each column, as shares of 1.
func importanceByInput(m *model.Model, features []float64) map[string]float64 {
	var total float64
	for _, x := range features {
		total += x
	}
	shares := map[string]float64{}
	for _, in := range m.Inputs {
		for _, x := range features[:in.Features()] {
			shares[in.Name] += x / cmp.Or(total, 1)
		}
		features = features[in.Features():]
	}
	return shares
}

func projectImportance(s ext.Session, args ext.Row) ([]ext.Row, error) {
	p, err := registry.Find(s, args.Text(0), registry.Manage)
	if err != nil {
		return nil, err
	}
	id, err := p.Deployed(s)
	if id == 0 {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "project %q has no deployed model", p.Name))
	}
	return modelImportance(s, ext.Row{id})
}

func modelImportance(s ext.Session, args ext.Row) ([]ext.Row, error) {
	if _, err := registry.OfModel(s, args.Int(0), registry.Manage); err != nil {
		return nil, err
	}
	return s.System("SELECT key, value::float8 FROM pgml.models, jsonb_each(metrics -> 'feature_importance') WHERE id = $1 ORDER BY 2 DESC, 1", args[0])
}
