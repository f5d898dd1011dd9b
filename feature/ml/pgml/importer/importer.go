// Package importer implements pgml.load_model, which reads the model files of LightGBM, XGBoost and ONNX.
package importer

import (
	"cmp"
	"crypto/sha256"
	_ "embed" // for the script
	"fmt"
	"io"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/ingest/files"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

//go:embed importer.sql
var script string

// SQL is this package's part of the extension.
var SQL = registry.Part{Script: script, Functions: function.Table{"load_model": ext.Function(loadModel)}}

func loadModel(s ext.Session, args ext.Row) (any, error) {
	data, err := content(s, args[1])
	if err != nil {
		return nil, err
	}
	var m *model.Model
	var format string
	if _, err := s.Env().RunAbandonable(func() (err error) { m, format, err = Parse(data); return err }); err != nil {
		return nil, err
	}
	if err := setTask(m, model.Task(args.Text(2))); err != nil {
		return nil, err
	}
	if err := setClasses(s, m, args.Text(3)); err != nil {
		return nil, err
	}
	p, err := registry.Ensure(s, args.Text(0), m.Task)
	if err != nil {
		return nil, err
	}
	id, err := p.Save(s, m, registry.Version{Algorithm: format, Hyperparams: fmt.Sprintf(`{"source_sha256": "%x"}`, sha256.Sum256(data))})
	if err == nil && args.Bool(4) {
		err = p.Deploy(s, id, "specific")
	}
	return id, err
}

// content returns a bytea, or the file at a path or URL. It stops reading once Parse would refuse the size.
func content(s ext.Session, source any) ([]byte, error) {
	data, _ := source.([]byte)
	path, isPath := source.(string)
	if !isPath {
		return data, nil
	}
	store, err := s.Files(s.Context())
	if err != nil {
		return nil, err
	}
	stream, err := files.OpenStream(store, path)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	for len(data) <= registry.MaxModelBytes {
		part, err := stream.Next()
		if err == io.EOF {
			return append(data, part...), nil
		}
		if err = cmp.Or(err, s.Env().Interrupt()); err != nil {
			return nil, err
		}
		if data, err = budget.Grow(data, len(part)); err != nil {
			return nil, err
		}
		data = append(data, part...)
	}
	return data, nil
}

// setTask chooses between the two tasks that a file cannot tell apart.
func setTask(m *model.Model, task model.Task) error {
	continuous := func(t model.Task) bool { return t == model.Regression || t == model.Decomposition }
	if continuous(task) && continuous(m.Task) {
		m.Task = task
	}
	if task != "" && task != m.Task {
		return pgerr.Newf(pgerr.InvalidParameterValue, "the model is for %s, not %s", m.Task, task)
	}
	return nil
}

// setClasses replaces the labels by those in the text of an array.
func setClasses(s ext.Session, m *model.Model, labels string) error {
	if labels == "" {
		return nil
	}
	rows, err := s.System("SELECT label, count(label) OVER (PARTITION BY label) FROM unnest($1::text[]) WITH ORDINALITY u (label, n) ORDER BY n", labels)
	if err != nil {
		return err
	}
	if len(rows) != len(m.Classes) {
		return pgerr.Newf(pgerr.InvalidParameterValue, "the model has %d classes, not %d", len(m.Classes), len(rows))
	}
	for i, row := range rows {
		if m.Classes[i] = row.Text(0); row.Int(1) != 1 {
			return pgerr.New(pgerr.InvalidParameterValue, "the classes must be distinct and not null")
		}
	}
	return nil
}
