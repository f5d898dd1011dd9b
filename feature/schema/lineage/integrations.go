package lineage

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ingest/files"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
)

// integration is a pipeline, a sink, a job of pg_cron, a workflow or a deployed model.
type integration struct {
	typ, name, dependency string
	*analysis
}

// integrations returns those whose owners' privileges the role has. It reads them once.
func (d *definitions) integrations() ([]integration, error) {
	if d.integrated != nil {
		return d.integrated, nil
	}
	d.integrated = []integration{}
	for _, kind := range []struct {
		typ, dependency, extension, query string
		analyze                           func(*analysis, ext.Row) error
	}{
		{"pipeline", "data", "datapunk_pipeline", `SELECT name, target::oid, source::oid, definition->>'files', definition->>'transform',
			definition->'settings'->>'search_path', owner::oid FROM datapunk_pipeline.pipelines WHERE pg_has_role($1::oid, owner, 'USAGE') ORDER BY 1`, d.pipeline},
		{"sink", "data", "datapunk_sink", `SELECT name, source::oid FROM datapunk_sink.sinks
			WHERE name IS NOT NULL AND pg_has_role($1::oid, owner, 'USAGE') ORDER BY 1`, d.sink},
		{"cron job", "body", "pg_cron", `SELECT coalesce(jobname::text, jobid::text), command FROM cron.job JOIN pg_roles r ON rolname = username
			WHERE database = current_database() AND pg_has_role($1::oid, r.oid, 'USAGE') ORDER BY jobid`, d.job},
		{"workflow", "body", "datapunk_workflow", `SELECT w.name, jsonb_agg(ARRAY[sql, search_path] ORDER BY position)
			FROM datapunk_workflow.workflows w JOIN datapunk_workflow.definitions ON workflow = w.id
			WHERE sql IS NOT NULL AND pg_has_role($1::oid, owner, 'USAGE') GROUP BY 1 ORDER BY 1`, d.workflow},
		{"model", "data", "pgml", `SELECT name, to_regclass(relation_name)::oid,
				jsonb_path_query_array(analysis, '$.baseline[*].name') || to_jsonb(coalesce(y_column_name, '{}'))
			FROM pgml.deployed_models d JOIN pgml.projects USING (name) JOIN pgml.models m ON m.id = d.id JOIN pgml.snapshots s ON s.id = snapshot_id
			WHERE pg_has_role($1::oid, owner, 'USAGE') ORDER BY 1`, d.model},
	} {
		if d.catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: kind.extension}) == nil {
			continue
		}
		rows, err := d.session.System(kind.query, d.visible.Role)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			i := integration{kind.typ, row.Text(0), kind.dependency, newAnalysis()}
			if err := kind.analyze(i.analysis, row); err != nil {
				d.incomplete(i.typ+" "+strconv.Quote(i.name), err)
			}
			d.integrated = append(d.integrated, i)
		}
	}
	return d.integrated, nil
}

// eachColumn visits the columns of a relation that are not dropped.
func (d *definitions) eachColumn(r *desc.Relation, visit func(n node, c *desc.Column)) {
	for i := range r.Columns {
		if !r.Columns[i].Dropped {
			visit(columnNode(d.catalog, r, int16(i+1)), &r.Columns[i])
		}
	}
}

func (d *definitions) sink(a *analysis, row ext.Row) error {
	if r := d.catalog.Relation(types.OID(row.Int(1))); r != nil {
		d.eachColumn(r, func(n node, c *desc.Column) {
			a.flows.add(node{Class: sinkClass, Name: row.Text(0), Field: c.Name}, only(n, identity), identity)
			a.uses[n], a.uses[n.dataset()] = true, true
		})
	}
	return nil
}

func (d *definitions) job(a *analysis, row ext.Row) error {
	_, err := d.script(a, row.Text(1), nil)
	return err
}

func (d *definitions) workflow(a *analysis, row ext.Row) error {
	var steps [][2]string
	err := json.Unmarshal([]byte(row.Text(1)), &steps)
	for _, step := range steps {
		err = cmp.Or(err, d.run.Within(&function.Func{Config: []string{"search_path=" + cmp.Or(step[1], `""`)}}, func() error {
			_, err := d.script(a, step[0], func(o *bind.Options, _ *tracer) { o.Params = []*types.Type{types.JSONB} })
			return err
		}))
	}
	return err
}

// predictionOf is the output of a project's deployed model.
func predictionOf(project string) node {
	return node{Class: modelClass, Name: project, Field: "prediction"}
}

// model adds the flows from the columns that a model was trained on.
func (d *definitions) model(a *analysis, row ext.Row) error {
	var columns []string
	err := json.Unmarshal([]byte(row.Text(2)), &columns)
	if r := d.catalog.Relation(types.OID(row.Int(1))); r != nil {
		d.eachColumn(r, func(n node, c *desc.Column) {
			if slices.Contains(columns, c.Name) {
				a.flows.add(predictionOf(row.Text(0)), only(n, aggregation), identity)
				a.uses[n], a.uses[n.dataset()] = true, true
			}
		})
	}
	return err
}

// predictedProject returns the project whose model a call evaluates, if its name is a constant.
func predictedProject(f *function.Func, args []expr.Expr) (name string, found bool) {
	if f.Library != "$libdir/pgml" || len(f.ArgNames) < 2 || f.ArgNames[0] != "project_name" || !strings.Contains(f.Name, "predict") && f.Name != "decompose" {
		return "", false
	}
	if c, ok := args[0].(*expr.Const); ok && !c.Value.Null(0) {
		return c.Value.String(0), true
	}
	return "", false
}

// pipeline adds the flows into a pipeline's target. The columns of files are known only while they are read, so with a transform the
// files as a whole are the source of each column.
func (d *definitions) pipeline(a *analysis, row ext.Row) (err error) {
	target, source := d.catalog.Relation(types.OID(row.Int(1))), d.catalog.Relation(types.OID(row.Int(2)))
	path, transform := files.Redacted(row.Text(3)), row.Text(4)
	switch {
	case target == nil || source == nil && path == "":
		return nil
	case source == nil:
		d.eachColumn(target, func(n node, c *desc.Column) {
			if transform == "" {
				a.flows.add(n, only(node{Class: fileClass, Name: path, Field: c.Name}, identity), identity)
			} else {
				a.flows.add(n, only(node{Class: fileClass, Name: path}, transformation), identity)
			}
		})
	case transform == "":
		d.matchByName(a.flows, target, source)
	default:
		err = d.run.Within(&function.Func{Config: []string{"search_path=" + cmp.Or(row.Text(5), `""`)}}, func() error {
			return d.transform(a, transform, target, source)
		})
	}
	for to, from := range a.flows {
		a.uses[to], a.uses[to.dataset()] = true, true
		for s := range from {
			a.uses[s.From], a.uses[s.From.dataset()] = true, true
		}
	}
	return err
}

// transform adds the flows of a query over the relation batch, whose columns are named like the target's.
func (d *definitions) transform(a *analysis, query string, target, source *desc.Relation) error {
	const batch = "batch"
	out, err := d.script(a, query, func(o *bind.Options, t *tracer) {
		o.Transitions = map[string]*function.Func{batch: {Name: batch, Kind: function.Scalar, Return: d.catalog.Type(source.RowType), ReturnsSet: true,
			Volatility: function.Stable, Impl: &function.Impl{}}}
		t.inputs = map[string]*desc.Relation{batch: source}
	})
	if out == nil {
		return err
	}
	a.flows.add(columnNode(d.catalog, target, 0), out.rows, identity)
	for i, name := range out.names {
		if number, c := target.Column(name); c != nil {
			a.flows.add(columnNode(d.catalog, target, number), out.columns[i], identity)
		}
	}
	return nil
}
