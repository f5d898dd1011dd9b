package registry

import (
	"cmp"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

const maxDeployments = 1000 // of a project

// Deployed returns the ID of the project's deployed model, or 0.
func (p *Project) Deployed(s ext.Session) (int64, error) {
	rows, err := s.System("SELECT model_id FROM pgml.deployments WHERE project_id = $1 ORDER BY id DESC LIMIT 1", p.ID)
	if len(rows) == 0 {
		return 0, err
	}
	return rows[0].Int(0), nil
}

// Deploy makes one of the project's models the deployed one, for other sessions at commit.
func (p *Project) Deploy(s ext.Session, id int64, strategy string) error {
	if err := p.lock(s); err != nil {
		return err
	}
	if err := deploymentHistory.Keep(s, maxDeployments-1, p.ID); err != nil {
		return err
	}
	_, err := s.System(`INSERT INTO pgml.deployments (project_id, model_id, strategy, deployed_by) VALUES ($1, $2, $3, $4)`, p.ID, id, strategy, s.User().Name)
	return err
}

// strategies end a query for models m. A rollback returns to the model of before the last change, so a second one undoes it.
var strategies = map[string]string{
	"best_score":  "AND score IS NOT NULL ORDER BY score DESC, id DESC",
	"most_recent": "ORDER BY id DESC",
	"rollback": `AND id IN (SELECT model_id FROM pgml.deployments WHERE project_id = $1)
		AND id <> (SELECT model_id FROM pgml.deployments WHERE project_id = $1 ORDER BY id DESC LIMIT 1)
		ORDER BY (SELECT max(d.id) FROM pgml.deployments d WHERE d.project_id = $1 AND model_id = m.id) DESC`,
}

func deployByStrategy(s ext.Session, args ext.Row) ([]ext.Row, error) {
	strategy := args.Text(1)
	if strategies[strategy] == "" {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the strategy must be best_score, most_recent or rollback")
	}
	p, err := Find(s, args.Text(0), Manage)
	if err != nil {
		return nil, err
	}
	return p.deployFirst(s, strategy, "algorithm = coalesce($2, algorithm) "+strategies[strategy], args[2])
}

func deployModel(s ext.Session, args ext.Row) ([]ext.Row, error) {
	p, err := OfModel(s, args.Int(0), Manage)
	if err != nil {
		return nil, err
	}
	return p.deployFirst(s, "specific", "id = $2", args[0])
}

func (p *Project) deployFirst(s ext.Session, strategy, condition string, arg any) ([]ext.Row, error) {
	if err := p.lock(s); err != nil {
		return nil, err
	}
	rows, err := s.System("SELECT id, algorithm FROM pgml.models m WHERE project_id = $1 AND "+condition+" LIMIT 1", p.ID, arg)
	if len(rows) == 0 {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "project %q has no model for the strategy %s", p.Name, strategy))
	}
	return []ext.Row{{p.Name, strategy, rows[0][1]}}, p.Deploy(s, rows[0].Int(0), strategy)
}

var deploymentHistory = ext.History{Table: "pgml.deployments", Order: "id", Where: "project_id = $2"}
