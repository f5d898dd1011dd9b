package mlflow

import "datapunk/internal/textutil"

type metric struct {
	pair
	Timestamp     integer `json:"timestamp"`
	Step          integer `json:"step"`
	ModelID       string  `json:"model_id"`
	DatasetName   string  `json:"dataset_name"`
	DatasetDigest string  `json:"dataset_digest"`
}

const metricJSON = `jsonb_build_object('key', key, 'value', value, 'step', step, 'timestamp', m.timestamp, 'run_id', m.run_id,
	'model_id', nullif(m.model_id, ''), 'dataset_name', nullif(dataset_name, ''), 'dataset_digest', nullif(dataset_digest, ''))`

func logMetric(r *request) error {
	r.Metrics = []metric{r.metric}
	return logMetrics(r)
}

// logMetrics skips values that the run has, so that a client may retry.
func logMetrics(r *request) error {
	if len(r.Metrics) == 0 {
		return nil
	}
	checked := map[string]bool{"": true}
	for _, m := range r.Metrics {
		if err := checkName("key", m.Key); err != nil {
			return err
		}
		if !checked[m.ModelID] {
			r.ModelID, checked[m.ModelID] = m.ModelID, true
			if err := loggedModels.lockActive(r, "KEY SHARE"); err != nil {
				return err
			}
		}
	}
	return r.checkLimit(maxMetricValues, `WITH added AS (
			INSERT INTO mlflow.metrics SELECT $1, key, step, m.timestamp, value, model_id, dataset_name, dataset_digest
			FROM jsonb_populate_recordset(NULL::mlflow.metrics, $2::jsonb) m ON CONFLICT DO NOTHING RETURNING *
		), latest AS (
			INSERT INTO mlflow.latest_metrics AS l
			SELECT DISTINCT ON (key) run_id, key, step, a.timestamp, value FROM added a ORDER BY key, step DESC, a.timestamp DESC, value DESC
			ON CONFLICT (run_id, key) DO UPDATE SET step = excluded.step, timestamp = excluded.timestamp, value = excluded.value
			WHERE (excluded.step, excluded.timestamp, excluded.value) > (l.step, l.timestamp, l.value)
		)
		UPDATE mlflow.runs SET metric_count = metric_count + (SELECT count(*) FROM added) WHERE run_id = $1 RETURNING metric_count`, r.RunID, textutil.JSON(r.Metrics))
}

func getMetricHistory(r *request) (object, error) {
	if _, err := runs.find(r, "run_id"); err != nil {
		return nil, err
	}
	return r.page("metrics", maxPage, metricJSON,
		"mlflow.metrics m WHERE run_id = $1 AND key = $2 ORDER BY step, m.timestamp, value, model_id, dataset_name, dataset_digest", r.RunID, r.MetricKey)
}
