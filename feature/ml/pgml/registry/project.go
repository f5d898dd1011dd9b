package registry

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

// Project is a row of pgml.projects.
type Project struct {
	ID    int64
	Name  string
	Task  model.Task
	Owner types.OID
}

// Privilege is a right on a project. Each includes those before it.
type Privilege string

// The privileges.
const (
	Predict Privilege = "predict"
	Manage  Privilege = "manage" // train, deploy, and see metrics and logs
	Own     Privilege = "own"
)

// find returns nil if no project meets a constant condition.
func find(s ext.Session, condition string, arg any) (*Project, error) {
	rows, err := s.System("SELECT id, name, task, owner::oid FROM pgml.projects WHERE "+condition, arg)
	if len(rows) == 0 {
		return nil, err
	}
	p := new(Project)
	return p, rows[0].Scan(&p.ID, &p.Name, &p.Task, &p.Owner)
}

// Find returns a project on which the current role has a privilege. A missing one is the error UndefinedObject.
func Find(s ext.Session, name string, needed Privilege) (*Project, error) {
	p, err := find(s, "name = $1", name)
	if p == nil {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "project %q does not exist", name))
	}
	return p, p.require(s, needed)
}

// OfModel is Find for the project of a model.
func OfModel(s ext.Session, id int64, needed Privilege) (*Project, error) {
	p, err := find(s, "id = (SELECT project_id FROM pgml.models WHERE id = $1)", id)
	if p == nil {
		return nil, cmp.Or(err, errNoModel(id))
	}
	return p, p.require(s, needed)
}

func errNoModel(id int64) error {
	return pgerr.Newf(pgerr.UndefinedObject, "model %d does not exist", id)
}

// Ensure returns a project that the current role may manage. Creating one takes CREATE on the database, or on any of its schemas.
func Ensure(s ext.Session, name string, task model.Task) (*Project, error) {
	if name == "" || len(name) > 200 {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the name of a project must have 1 to 200 bytes")
	}
	p, err := Find(s, name, Manage)
	if pgerr.Is(err, pgerr.UndefinedObject) {
		if _, err := s.System(`INSERT INTO pgml.projects (name, task, owner) SELECT $1, $2, $3::oid
			WHERE has_database_privilege($3::oid, current_database(), 'CREATE')
				OR EXISTS (SELECT FROM pg_namespace WHERE nspname !~ '^pg_' AND has_schema_privilege($3::oid, oid, 'CREATE'))
			ON CONFLICT DO NOTHING`, name, string(task), s.User().OID); err != nil {
			return nil, err
		}
		if p, err = Find(s, name, Manage); pgerr.Is(err, pgerr.UndefinedObject) {
			err = pgerr.New(pgerr.InsufficientPrivilege, "permission denied to create a project").WithHint("It takes CREATE on the database or on a schema.")
		}
	}
	if err == nil && p.Task != task {
		err = pgerr.Newf(pgerr.InvalidParameterValue, "project %q is for %s, not %s", name, p.Task, task)
	}
	return p, err
}

// allows gives a masked role no more than Predict on the projects of others, which were trained on unmasked values.
func (p *Project) allows(s ext.Session, needed Privilege) (bool, error) {
	role := s.User().OID
	snapshot, err := s.Catalog()
	switch {
	case err != nil:
		return false, err
	case role == p.Owner || s.Superuser():
		return true, nil
	case needed != Predict && privilege.Masked(snapshot, role):
		return false, nil
	case privilege.Inherits(snapshot, role, p.Owner):
		return true, nil
	}
	grantees, err := s.System("SELECT grantee::oid FROM pgml.grants WHERE project_id = $1 AND $2 IN (privilege, 'predict')", p.ID, string(needed))
	return slices.ContainsFunc(grantees, func(g ext.Row) bool { return g[0] == nil || privilege.Inherits(snapshot, role, types.OID(g.Int(0))) }), err
}

func (p *Project) require(s ext.Session, needed Privilege) error {
	if allowed, err := p.allows(s, needed); !allowed {
		return cmp.Or[error](err, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for project %q", p.Name))
	}
	return nil
}

func hasPrivilege(s ext.Session, args ext.Row) (any, error) {
	p, err := find(s, "id = $1", args[0])
	if p == nil {
		return false, err
	}
	return p.allows(s, Privilege(strings.ToLower(args.Text(1))))
}

// lock serializes the changes of a project's models and deployments.
func (p *Project) lock(s ext.Session) error {
	resolutionsOf(s).forget()
	rows, err := s.System("UPDATE pgml.projects SET updated_at = clock_timestamp() WHERE id = $1 RETURNING id", p.ID)
	if len(rows) == 0 {
		return cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "project %q was dropped concurrently", p.Name))
	}
	return nil
}

func byOwner(fn func(ext.Session, *Project, ext.Row) ([]ext.Row, error)) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		p, err := Find(s, args.Text(0), Own)
		if err == nil {
			err = p.lock(s)
		}
		if err != nil {
			return nil, err
		}
		return fn(s, p, args)
	})
}

func dropProject(s ext.Session, p *Project, _ ext.Row) ([]ext.Row, error) {
	if err := p.deleteModels(s, "true"); err != nil {
		return nil, err
	}
	return s.System(`WITH grants AS (DELETE FROM pgml.grants WHERE project_id = $1), snapshots AS (DELETE FROM pgml.snapshots WHERE project_id = $1)
		DELETE FROM pgml.projects WHERE id = $1`, p.ID)
}

// transfer requires membership in the new owner, as ALTER ... OWNER TO does.
func transfer(s ext.Session, p *Project, args ext.Row) ([]ext.Row, error) {
	rows, err := s.System(`UPDATE pgml.projects SET owner = quote_ident($2)::regrole
		WHERE id = $1 AND pg_has_role($3::oid, quote_ident($2)::regrole::oid, 'USAGE') RETURNING id`, p.ID, args.Text(1), s.User().OID)
	if len(rows) == 0 {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.InsufficientPrivilege, "must have the privileges of role %q", args.Text(1)))
	}
	return nil, nil
}

const grantee = "(CASE WHEN lower($2) <> 'public' THEN quote_ident($2) END)::regrole"

func grant(s ext.Session, p *Project, args ext.Row) ([]ext.Row, error) {
	granted := Privilege(strings.ToLower(args.Text(2)))
	if granted != Predict && granted != Manage {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the privilege must be predict or manage")
	}
	return s.System("INSERT INTO pgml.grants VALUES ($1, "+grantee+", $3) ON CONFLICT DO NOTHING", p.ID, args.Text(1), string(granted))
}

func revoke(s ext.Session, p *Project, args ext.Row) ([]ext.Row, error) {
	return s.System("DELETE FROM pgml.grants WHERE project_id = $1 AND grantee IS NOT DISTINCT FROM "+grantee, p.ID, args.Text(1))
}
