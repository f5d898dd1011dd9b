package train

import (
	"cmp"
	"math"
	"slices"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/feature/ml/pgml/train/dataset"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// The parameters of pgml.train.
const (
	argProject = iota
	argTask
	argRelation
	argLabel
	argAlgorithm
	argHyperparams
	argSearch
	argSearchParams
	argSearchArgs
	argTestSize
	argSampling
	argRuntime
	argDeploy
	argMaterialize
	argPreprocess
)

const defaultTestSize, defaultSampling = 0.25, "stratified"

// request is the validated arguments of a call.
type request struct {
	project                                *registry.Project
	algorithm, relation, label, preprocess string
	copied                                 string // the table of a materialized snapshot, which is read instead of the relation
	sampling                               dataset.Sampling
	search                                 search
	deploy, materialize                    bool
	version                                registry.Version
}

func parseRequest(s ext.Session, args ext.Row) (r *request, err error) {
	r = &request{relation: args.Text(argRelation), label: args.Text(argLabel), preprocess: cmp.Or(args.Text(argPreprocess), "{}"),
		sampling: dataset.Sampling{Method: cmp.Or(args.Text(argSampling), defaultSampling), Size: cmp.Or[any](args[argTestSize], defaultTestSize).(float64)},
		deploy:   args[argDeploy] == nil || args.Bool(argDeploy), materialize: args.Bool(argMaterialize),
		version: registry.Version{Hyperparams: args.Text(argHyperparams), Search: args.Text(argSearch), SearchParams: args.Text(argSearchParams), SearchArgs: args.Text(argSearchArgs)}}
	switch size := r.sampling.Size; {
	case math.IsNaN(size) || size < 0 || size > 1 && size != math.Trunc(size):
		return nil, invalid("test_size must be a share below 1 or a number of rows")
	case !slices.Contains([]string{"stratified", "random", "first", "last"}, r.sampling.Method):
		return nil, invalid("test_sampling must be stratified, random, first or last")
	case args[argRuntime] != nil && args[argRuntime] != "native":
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "runtime %q is not supported", args[argRuntime]).WithHint("Omit the argument.")
	}
	if r.project, err = findProject(s, args.Text(argProject), model.Task(args.Text(argTask))); err != nil {
		return nil, err
	}
	if err := r.reuseLastSnapshot(s); err != nil {
		return nil, err
	}
	if r.supervised() && r.label == "" {
		return nil, invalid("%s needs y_column_name", r.project.Task)
	}
	if r.algorithm = cmp.Or(args.Text(argAlgorithm), "linear"); r.algorithm == "linear" && !r.supervised() {
		r.algorithm = algorithmsOf(r.project.Task)[0]
	}
	return r, r.parseSearch()
}

func (r *request) supervised() bool {
	return r.project.Task == model.Regression || r.project.Task == model.Classification
}

func findProject(s ext.Session, name string, task model.Task) (*registry.Project, error) {
	switch task {
	case "":
		p, err := registry.Find(s, name, registry.Manage)
		if pgerr.Is(err, pgerr.UndefinedObject) {
			err = pgerr.Newf(pgerr.UndefinedObject, "project %q does not exist", name).WithHint("A new project needs task and relation_name.")
		}
		return p, err
	case "cluster":
		task = model.Clustering
	}
	if algorithmsOf(task) == nil {
		return nil, invalid("task must be regression, classification, clustering or decomposition")
	}
	return registry.Ensure(s, name, task)
}

// reuseLastSnapshot keeps the seed of the split. It supplies an omitted relation, and then the arguments about it that have their defaults.
// It ignores the snapshots of other roles, which could otherwise choose what this one reads and runs.
func (r *request) reuseLastSnapshot(s ext.Session) error {
	rows, err := s.System(`SELECT relation_name, y_column_name[1], test_size, test_sampling, analysis ->> 'preprocess', analysis ->> 'table', (analysis ->> 'seed')::bigint
		FROM pgml.snapshots WHERE project_id = $1 AND analysis ->> 'role' = $2 ORDER BY id DESC LIMIT 1`, r.project.ID, s.User().Name)
	var last struct {
		relation, label, method, preprocess, copied string
		size                                        float64
	}
	if len(rows) > 0 {
		var seed int64 // may be negative
		if err := rows[0].Scan(&last.relation, &last.label, &last.size, &last.method, &last.preprocess, &last.copied, &seed); err != nil {
			return err
		}
		r.sampling.Seed = uint64(seed)
	}
	if r.relation != "" {
		return err
	}
	if len(rows) == 0 {
		return cmp.Or[error](err, invalid("a role's first training of project %q needs relation_name", r.project.Name))
	}
	r.relation, r.label, r.copied = last.relation, cmp.Or(r.label, last.label), safesql.Unchecked(last.copied).String()
	if r.sampling.Size == defaultTestSize {
		r.sampling.Size = last.size
	}
	if r.sampling.Method == defaultSampling {
		r.sampling.Method = last.method
	}
	if r.preprocess == "{}" {
		r.preprocess = cmp.Or(last.preprocess, "{}")
	}
	return nil
}
