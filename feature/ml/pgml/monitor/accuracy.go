package monitor

import (
	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/registry"
)

const inSpan = `WITH logged AS (
	SELECT coalesce(date_bin($3::interval, created_at, '2000-01-03 00:00Z'), statement_timestamp() - $2::interval) AS period, model_id, prediction, probability, actual
	FROM pgml.predictions WHERE project_id = $1 AND created_at >= coalesce(statement_timestamp() - $2::interval, '-infinity'))`

const regressionAccuracy = inSpan + `
	SELECT period, model_id, count(*), count(actual), NULL, NULL, avg(abs(error)), 1 - avg(error * error) / nullif(var_pop(actual::float8), 0)
	FROM (SELECT *, prediction::float8 - actual::float8 AS error FROM logged) l GROUP BY 1, 2 ORDER BY 1, 2`

// classificationAccuracy gets the area under the ROC curve from the rank sum of one class (the Mann-Whitney statistic), with mean ranks for ties.
// It is null if the labels have a third class.
const classificationAccuracy = inSpan + `,
	scored AS (SELECT *, actual = max(actual) OVER same AS positive, prediction IN (min(actual) OVER same, max(actual) OVER same) AS known,
			CASE WHEN actual IS NULL THEN NULL WHEN prediction = max(actual) OVER same THEN probability ELSE 1 - probability END AS score
		FROM logged WINDOW same AS (PARTITION BY period, model_id)),
	ranked AS (SELECT *, (rank() OVER ordered + count(*) OVER ordered) / 2.0 AS rank FROM scored WINDOW ordered AS (PARTITION BY period, model_id ORDER BY score))
	SELECT period, model_id, count(*), count(actual), avg((prediction = actual)::int), CASE WHEN count(probability) = count(*) AND count(DISTINCT actual) = 2 AND bool_and(known) THEN
		(avg(rank) FILTER (WHERE positive) - (count(*) FILTER (WHERE positive) + 1) / 2.0) / nullif(count(*) FILTER (WHERE NOT positive), 0) END, NULL, NULL
	FROM ranked GROUP BY 1, 2 ORDER BY 1, 2`

func accuracy(s ext.Session, p *registry.Project, args ext.Row) ([]ext.Row, error) {
	if p.Task == model.Regression {
		return s.System(regressionAccuracy, p.ID, args[1], args[2])
	}
	return s.System(classificationAccuracy, p.ID, args[1], args[2])
}
