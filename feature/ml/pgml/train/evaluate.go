package train

import (
	"math"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/train/dataset"
	"datapunk/feature/ml/pgml/train/score"
)

// unsupervisedRows limits the test rows of a model without labels.
const unsupervisedRows = 2000

func evaluate(e *learn.Env, m *model.Model, test dataset.Table) (score.Metrics, error) {
	if test.Y == nil {
		test = test.Slice(0, min(test.Rows, unsupervisedRows))
	}
	out, err := test.Predict(e, m)
	switch {
	case err != nil:
		return nil, err
	case m.Task == model.Regression:
		return score.Regression(test.Y, out.Data), nil
	case m.Task == model.Classification:
		return score.Classification(test.Y, test.Classes, m.Classes, out), nil
	}
	if err := e.Reserve(8 * test.Rows * m.Features()); err != nil {
		return nil, err
	}
	x := model.NewMatrix(test.Rows, m.Features())
	if test.Encode(m, 0, x); m.Task == model.Clustering {
		return score.Clustering(e, x, out.Data)
	}
	return score.Decomposition(x, out), nil
}

func keyMetric(task model.Task, metrics score.Metrics) float64 {
	names := map[model.Task]string{model.Regression: "r2", model.Classification: "f1", model.Clustering: "silhouette", model.Decomposition: "cumulative_explained_variance"}
	return metrics[names[task]].(float64)
}

// beatsDeployed locks the project, so that the deployed model stays until commit, and adds its score to the metrics.
func (r *run) beatsDeployed(challenger float64, test dataset.Table, metrics score.Metrics) (bool, error) {
	if _, err := r.s.System("SELECT FROM pgml.projects WHERE id = $1 FOR NO KEY UPDATE", r.project.ID); err != nil {
		return false, err
	}
	id, err := r.project.Deployed(r.s)
	if id == 0 {
		return true, err
	}
	incumbent, err := r.scoreOf(id, test)
	if value, known := incumbent.(float64); known {
		metrics["deployed_score"] = value
		return challenger > value, err
	}
	return true, err
}

// scoreOf evaluates a stored model. If it cannot predict these rows, it returns the stored score, which may be nil.
func (r *run) scoreOf(id int64, test dataset.Table) (any, error) {
	m, err := r.project.Load(r.s, id)
	if err != nil {
		return nil, err
	}
	if test, ok := test.Match(m); ok && (m.Outputs() == 1 || m.Task == model.Classification || m.Task == model.Decomposition) {
		metrics, err := evaluate(r.env, m, test)
		if err != nil {
			return nil, err
		}
		if value := keyMetric(m.Task, metrics); !math.IsNaN(value) && !math.IsInf(value, 0) {
			return value, nil
		}
	}
	rows, err := r.s.System("SELECT score FROM pgml.models WHERE id = $1", id)
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0][0], nil
}
