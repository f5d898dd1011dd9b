package mlflow

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// The lifecycle stages.
const (
	active  = "active"
	deleted = "deleted"
)

// entity describes a table of API objects. Its SQL fragments are constant, and call the row t.
type entity struct {
	name, table string // name is the field of a response
	key         string // a condition on the parameters that identify gives
	identify    func(*request) []any
	owner       string
	lifecycle   string // empty if deletion is immediate
	updated     string // the column with the time of the last change, if any
	json        string

	// For searches: the columns by their names in filters, the tie-breaking order, and a query for the metric whose key is %s.
	attributes    map[string]string
	order, metric string
}

func (e *entity) errMissing(key ...any) error {
	return pgerr.Newf(pgerr.UndefinedObject, "%s %.200q does not exist", strings.ReplaceAll(e.name, "_", " "), strings.TrimSpace(fmt.Sprintln(key...)))
}

// find returns expressions of the object that a request names.
func (e *entity) find(r *request, expressions string) (ext.Row, error) {
	return e.findWhere(r, expressions, e.key, e.identify(r)...)
}

func (e *entity) findWhere(r *request, expressions, condition string, args ...any) (ext.Row, error) {
	rows, err := r.query("SELECT "+expressions+" FROM "+e.table+" t WHERE "+condition, args...)
	if len(rows) == 0 {
		return nil, cmp.Or(err, e.errMissing(args...))
	}
	return rows[0], err
}

func (e *entity) get(r *request) (object, error) { return e.getWhere(r, e.key, e.identify(r)...) }

func (e *entity) getWhere(r *request, condition string, args ...any) (object, error) {
	row, err := e.findWhere(r, "jsonb_strip_nulls("+e.json+")", condition, args...)
	if err != nil {
		return nil, err
	}
	return object{e.name: json.RawMessage(row.Text(0))}, nil
}

// lock locks an object if the current role has the privileges of its owner, and returns its lifecycle stage.
func (e *entity) lock(r *request, strength string) (string, error) {
	key := e.identify(r)
	rows, err := r.session.System(fmt.Sprintf("SELECT %s FROM %s t WHERE %s AND pg_has_role($%d::oid, %s::oid, 'USAGE') FOR %s",
		cmp.Or(e.lifecycle, "'active'"), e.table, e.key, len(key)+1, e.owner, strength), append(key, r.session.User().OID)...)
	if len(rows) == 0 {
		return "", cmp.Or(err, e.errMissing(key...))
	}
	return rows[0].Text(0), nil
}

func (e *entity) lockActive(r *request, strength string) error {
	stage, err := e.lock(r, strength)
	if stage == deleted {
		return invalid("the %s is deleted, and must be active", e.name)
	}
	return err
}

// change returns a handler that locks an active object and runs some steps.
func (e *entity) change(steps ...func(*request) error) handler {
	return func(r *request) (object, error) {
		err := e.lockActive(r, "NO KEY UPDATE")
		for i := 0; i < len(steps) && err == nil; i++ {
			err = steps[i](r)
		}
		return nil, err
	}
}

// update changes a locked object. Each ? in the assignments stands for the next value.
func (e *entity) update(r *request, assignments string, values ...any) error {
	args := e.identify(r)
	for _, value := range values {
		args = append(args, value)
		assignments = strings.Replace(assignments, "?", fmt.Sprint("$", len(args)), 1)
	}
	if e.updated != "" {
		assignments += ", " + e.updated + " = mlflow.now_ms()"
	}
	return r.write("UPDATE "+e.table+" t SET "+assignments+" WHERE "+e.key, args...)
}

func (e *entity) setLifecycle(stage string) handler {
	return func(r *request) (object, error) {
		if _, err := e.lock(r, "UPDATE"); err != nil {
			return nil, err
		}
		return nil, e.update(r, "lifecycle_stage = ?", stage)
	}
}

func (e *entity) rename(check func(*request, string) error) func(*request) error {
	return func(r *request) error {
		if err := check(r, r.NewName); err != nil {
			return err
		}
		return e.update(r, "name = ?", r.NewName)
	}
}

func (e *entity) describe(r *request) error { return e.update(r, "description = ?", r.Description) }

func (e *entity) deleteTag(r *request) error { return e.update(r, "tags = tags - ?", r.Key) }

func (e *entity) setTags(r *request) error {
	tags, err := r.properties(r.Tags)
	if err != nil || tags == "{}" {
		return err
	}
	return e.update(r, "tags = tags || ?::jsonb", tags)
}

// logParams is for entities with a key of one column.
func (e *entity) logParams(r *request) error {
	values := map[string]scalar{}
	for _, p := range r.Params {
		if earlier, repeated := values[p.Key]; repeated && earlier != p.Value {
			return invalid("parameter %.200q has two values", p.Key)
		}
		values[p.Key] = p.Value
	}
	params, err := r.properties(r.Params)
	if err != nil || params == "{}" {
		return err
	}
	changed, err := r.session.System("SELECT key FROM "+e.table+" t, jsonb_each($2::jsonb) WHERE params -> key <> value AND "+e.key, e.identify(r)[0], params)
	if err != nil {
		return err
	}
	if len(changed) > 0 {
		return invalid("parameter %q was already logged with another value", changed[0].Text(0))
	}
	return e.update(r, "params = params || ?::jsonb", params)
}

// transfer gives an object to a role whose privileges the current role has.
func (e *entity) transfer(s ext.Session, args ext.Row) (any, error) {
	rows, err := s.System("UPDATE "+e.table+` SET owner = $2::regrole WHERE name = $1 AND pg_has_role($3::oid, owner::oid, 'USAGE')
		RETURNING pg_has_role($3::oid, owner::oid, 'USAGE')`, args[0], args[1], s.User().OID)
	if len(rows) == 0 {
		return nil, cmp.Or(err, e.errMissing(args[0]))
	}
	if !rows[0].Bool(0) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must have the privileges of role %s", args[1])
	}
	return nil, nil
}
