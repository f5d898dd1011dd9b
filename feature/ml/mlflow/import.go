package mlflow

import (
	"cmp"
	"path"
	"strings"

	"go.yaml.in/yaml/v3"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// locate resolves a models:/ or runs:/ URI to that of the artifacts. It returns others as they are, and never opens them.
func (r *request) locate(uri string) (string, error) {
	scheme, rest, _ := strings.Cut(uri, ":/")
	name, selector, _ := strings.Cut(rest, "/")
	var row ext.Row
	var err error
	switch at := strings.LastIndex(name, "@"); {
	case uri == "":
		err = invalid("the model's source is missing")
	case scheme == "runs":
		row, err = runs.findWhere(r, `coalesce((SELECT artifact_uri FROM mlflow.logged_models WHERE experiment_id = t.experiment_id AND source_run_id = $1
			AND name = $2 AND lifecycle_stage = 'active' ORDER BY creation_timestamp_ms DESC LIMIT 1), artifact_uri || '/' || $2)`, runs.key, name, selector)
	case scheme != "models":
		return uri, nil
	case selector != "":
		row, err = versions.findWhere(r, "artifact_uri",
			"name = $1 AND lower($2) IN ('latest', version::text, lower(current_stage)) ORDER BY version DESC LIMIT 1", name, selector)
	case at >= 0:
		row, err = versions.findWhere(r, "artifact_uri", byAlias, name[:at], name[at+1:])
	default:
		row, err = loggedModels.findWhere(r, "artifact_uri", loggedModels.key, name)
	}
	if err != nil {
		return "", err
	}
	return row.Text(0), nil
}

// modelFile returns the path of the artifact that pgml.load_model can read, according to the model's file MLmodel.
func (r *request) modelFile(uri string) (string, error) {
	location, err := r.locate(uri)
	directory, elsewhere := storedPath(location)
	if err = cmp.Or(err, elsewhere); err != nil {
		return "", err
	}
	rows, err := r.query("SELECT data FROM mlflow.artifact_parts WHERE path = $1 AND start = 0", directory+"/MLmodel")
	if len(rows) == 0 {
		return "", cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "artifact %q does not exist", directory+"/MLmodel"))
	}
	var manifest struct {
		Flavors struct{ LightGBM, XGBoost, ONNX struct{ Data string } }
	}
	if err := yaml.Unmarshal(rows[0][0].([]byte), &manifest); err != nil {
		return "", invalid("malformed MLmodel file: %v", err)
	}
	file := cmp.Or(manifest.Flavors.LightGBM.Data, manifest.Flavors.XGBoost.Data, manifest.Flavors.ONNX.Data)
	if file == "" {
		return "", pgerr.Unsupported("importing a model without the flavor lightgbm, xgboost or onnx")
	}
	return path.Join(directory, file), nil
}

func importModel(s ext.Session, args ext.Row) (any, error) {
	if installed, err := ext.Installed(s, "pgml"); !installed {
		return nil, cmp.Or[error](err, pgerr.New(pgerr.UndefinedObject, `extension "pgml" does not exist`).WithHint("Run CREATE EXTENSION pgml."))
	}
	r := &request{session: s}
	file, err := r.modelFile(args.Text(1))
	if err != nil {
		return nil, err
	}
	rows, err := r.query("SELECT pgml.load_model($1, mlflow.read_artifact($2), classes => $3::text[], deploy => $4)", args[0], file, args[2], args.Bool(3))
	if err != nil {
		return nil, err
	}
	return rows[0][0], nil
}
