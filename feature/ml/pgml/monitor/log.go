package monitor

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/predict"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

const (
	maxLoggedBytes = 256 << 10 // of a prediction
	pruneJob       = 1 << 62   // above the IDs of other parts' jobs
)

func logPrediction(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	s, err := ext.SessionOf(c.Env)
	if err != nil || args[0].Null(i) || args[1].Null(i) {
		out.SetNull(i)
		return err
	}
	p, err := predict.One(s, strings.Clone(args[0].String(i)), args[1], i)
	if err != nil {
		return err
	} else if p.Model.Task != model.Classification && p.Model.Outputs() > 1 {
		return pgerr.Unsupported("logging a prediction of several values")
	}
	key, features := ext.RowOf(c.Env.Format, args[2:], i), encodeFeatures(p)
	if len(key.Text(0))+len(features) > maxLoggedBytes {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a logged prediction can have at most %d kB", maxLoggedBytes>>10)
	}
	result, probability := resultOf(p)
	if _, err := s.System("INSERT INTO pgml.predictions (project_id, model_id, key, features, prediction, probability) VALUES ($1, $2, $3, $4::jsonb, $5, $6::float8)",
		p.Project.ID, p.ModelID, key[0], features, result, probability); err != nil {
		return err
	}
	return ext.SetValue(c.Env.Format, out, i, result)
}

func resultOf(p *predict.Prediction) (result, probability any) {
	switch class := predict.Class(p.Outputs); {
	case class < 0:
		return nil, nil
	case p.Model.Task != model.Classification:
		return strconv.FormatFloat(p.Outputs[0], 'f', -1, 64), nil
	case len(p.Outputs) == 2 && p.Model.HasProbabilities():
		return p.Model.Classes[class], p.Outputs[class]
	default:
		return p.Model.Classes[class], nil
	}
}

// encodeFeatures returns a JSON array in the order of featureNames.
func encodeFeatures(p *predict.Prediction) string {
	var values []any
	for k, raw := range p.Inputs {
		switch v, in := raw, &p.Model.Inputs[k]; {
		case v == nil && in.Kind == model.Array:
			values = append(values, make([]any, in.Width)...)
		case v == nil || in.Kind == model.Category:
			values = append(values, v)
		case in.Kind == model.Text:
			values = append(values, true)
		case in.Kind == model.Number:
			values = append(values, jsonNumber(v.(float64)))
		default:
			for _, x := range v.([]float64) {
				values = append(values, jsonNumber(x))
			}
		}
	}
	return textutil.JSON(values)
}

func jsonNumber(x float64) any {
	if math.IsNaN(x) {
		return nil
	}
	return max(-math.MaxFloat32, min(x, math.MaxFloat32))
}

func logActual(s ext.Session, p *registry.Project, args ext.Row) (any, error) {
	actual, err := canonicalActual(s, p, args.Text(2))
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`UPDATE pgml.predictions SET actual = $3
		WHERE project_id = $1 AND id = (SELECT max(id) FROM pgml.predictions WHERE project_id = $1 AND key = $2) RETURNING 1`, p.ID, args[1], actual)
	return len(rows), err
}

// canonicalActual spells a class as the deployed model does, so that true equals t and 1.0 equals 1.
func canonicalActual(s ext.Session, p *registry.Project, actual string) (string, error) {
	x := numberOf(actual)
	if p.Task == model.Regression {
		if !(math.Abs(x) <= math.MaxFloat32) {
			return "", pgerr.Newf(pgerr.InvalidTextRepresentation, "the actual value %q is not a finite number", actual)
		}
		return strconv.FormatFloat(x, 'f', -1, 64), nil
	}
	deployed, err := registry.Resolve(s, p.Name)
	if err != nil || slices.Contains(deployed.Model.Classes, actual) {
		return actual, err
	}
	if at := slices.IndexFunc(deployed.Model.Classes, func(class string) bool { return numberOf(class) == x }); at >= 0 {
		return deployed.Model.Classes[at], nil
	}
	return actual, nil
}

// numberOf returns NaN for what is neither a number nor a boolean.
func numberOf(text string) float64 {
	booleans := map[string]string{"t": "1", "true": "1", "f": "0", "false": "0"}
	if x, err := strconv.ParseFloat(cmp.Or(booleans[strings.ToLower(text)], strings.TrimSpace(text)), 64); err == nil {
		return x
	}
	return math.NaN()
}

var pruneSchedule = ext.Every(time.Minute)

func listJobs(_ context.Context, h ext.Host, database string) ([]ext.Job, error) {
	return []ext.Job{{ID: pruneJob, Name: "prediction log", Schedule: pruneSchedule, Overlap: ext.OverlapSkip, MaxRunning: 1000,
		Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
			return "", ext.WithSession(ctx, h, ext.Login{Database: database, Application: registry.Extension}, prune)
		}}}, nil
}

// prune also empties the logs of dropped projects.
func prune(s ext.Session) error {
	projects, err := s.System(`SELECT project_id, CASE WHEN project_id IN (SELECT id FROM pgml.projects) THEN $1::bigint ELSE 0 END
		FROM pgml.predictions GROUP BY 1`, s.Host().Setting(logSizeSetting))
	for i := 0; err == nil && i < len(projects); i++ {
		err = predictionLog.Keep(s, projects[i].Int(1), projects[i][0])
	}
	return err
}

var predictionLog = ext.History{Table: "pgml.predictions", Order: "id", Where: "project_id = $2"}
