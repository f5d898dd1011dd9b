package console

import (
	"encoding/json"
	"fmt"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// The panels of a dashboard are the saved queries that its owner has pinned to its name. It gets a row of its own, and so becomes an
// object that can be shared, when it is first saved.
const dashboardsMigration = `
CREATE TABLE datapunk_console.dashboards (
  id bigserial PRIMARY KEY,
  owner regrole NOT NULL,
  name text NOT NULL,
  settings jsonb NOT NULL DEFAULT '{}',
  UNIQUE (owner, name)
);
ALTER TABLE datapunk_console.dashboards ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_console.queries ADD inherited boolean NOT NULL DEFAULT false;

CREATE FUNCTION datapunk_console.move_panels() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$ BEGIN
  UPDATE datapunk_console.queries SET owner = NEW.owner, dashboard = NEW.name WHERE owner = OLD.owner AND dashboard = OLD.name;
  RETURN NEW;
END $$;
CREATE TRIGGER move_panels AFTER UPDATE ON datapunk_console.dashboards FOR EACH ROW
  WHEN (OLD.owner <> NEW.owner OR OLD.name <> NEW.name) EXECUTE FUNCTION datapunk_console.move_panels();

-- REASSIGN OWNED must not make a query run unseen with the rights of its new owner.
CREATE FUNCTION datapunk_console.mark_inherited() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.inherited := true; RETURN NEW; END $$;
CREATE TRIGGER mark_inherited BEFORE UPDATE ON datapunk_console.queries FOR EACH ROW
  WHEN (OLD.owner <> NEW.owner) EXECUTE FUNCTION datapunk_console.mark_inherited();
REVOKE ALL ON FUNCTION datapunk_console.move_panels, datapunk_console.mark_inherited FROM PUBLIC`

// maxDashboards limits a role's saved dashboards in one database.
const maxDashboards = 100

var dashboardParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The name, among the role's dashboards."}

var saveDashboardFunction = ext.BuiltinFunction{OID: 15612, Name: "save_dashboard", Grantee: ext.Public, Impl: ext.Function(saveDashboard),
	Comment: "Creates or changes a dashboard of the current role, which `grant_object` can then share. `save_query` adds its panels.",
	Parameters: []ext.Parameter{dashboardParameter,
		{Name: "settings", Type: types.JSONB, Comment: "Its layout, time range, parameters and refresh interval, as the console writes them. Null keeps them."},
		{Name: "new_name", Type: types.Text, Comment: "Renames it."}}}

var dropDashboardFunction = ext.BuiltinFunction{OID: 15613, Name: "drop_dashboard", Grantee: ext.Public, Impl: ext.Function(dropDashboard),
	Comment: "Removes a dashboard of the current role. Its queries stay saved.", Parameters: []ext.Parameter{dashboardParameter}}

var dashboardsView = ext.View{OID: 15614, Name: "dashboards", Grantee: ext.Public, Rows: dashboardRows,
	Comment: "The current role's dashboards in this database, and the saved ones of other roles that it may see.",
	Columns: []ext.Column{
		{Name: "name", Type: types.Text, Comment: "The name."},
		{Name: "owner", Type: types.Text, Comment: "The role that can change it."},
		{Name: "object_name", Type: types.Text, Comment: "Its name in `datapunk.objects`. Null until `save_dashboard` is called."},
		{Name: "settings", Type: types.JSONB, Comment: "As given to `save_dashboard`."},
		{Name: "shared_with", Type: types.JSONB, Comment: "An array of role names, perhaps with `public`."},
		{Name: "panels", Type: types.JSONB, Comment: "An array of each pinned query's `name`, `query` and `chart`, and whether it is `inherited` from an earlier owner."}}}

func dashboardRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	objects, err := object.List(s)
	if err != nil {
		return nil, err
	}
	visible := map[string]string{}
	for _, o := range objects {
		if o.Kind.Name == dashboardKind && o.Visible(s) {
			visible[o.Row["id"]] = o.Name
		}
	}
	names, err := json.Marshal(visible)
	if err != nil {
		return nil, err
	}
	return s.System(`SELECT name, pg_get_userbyid(owner)::text, $2::jsonb ->> id::text, coalesce(settings, '{}'),
			(SELECT coalesce(jsonb_agg(coalesce(rolname, 'public') ORDER BY rolname), '[]')
				FROM datapunk_console.dashboard_grants LEFT JOIN pg_roles r ON r.oid = grantee WHERE object = d.id AND (grantee IS NULL OR r.oid IS NOT NULL)),
			(SELECT coalesce(jsonb_agg(jsonb_build_object('name', q.name, 'query', query, 'chart', chart, 'inherited', inherited) ORDER BY q.name), '[]')
				FROM datapunk_console.queries q WHERE q.owner = d.owner AND q.dashboard = d.name)
		FROM ((SELECT * FROM datapunk_console.dashboards WHERE $2::jsonb ? id::text) saved
			FULL JOIN (SELECT DISTINCT owner, dashboard AS name FROM datapunk_console.queries WHERE owner = $1 AND dashboard IS NOT NULL) pinned
			USING (owner, name)) d`, s.User().OID, string(names))
}

func saveDashboard(s ext.Session, args ext.Row) (any, error) {
	name, settings, newName := args.Text(0), args.Text(1), args.Text(2)
	if name == "" || max(len(name), len(newName)) > maxNameBytes || len(settings) > maxSavedBytes {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a dashboard has a name of 1 to %d bytes, and settings of at most %d", maxNameBytes, maxSavedBytes)
	} else if settings != "" && settings[0] != '{' {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the settings of a dashboard must be a JSON object")
	} else if err := s.Install(extension); err != nil {
		return nil, err
	} else if _, err := object.LockRole(s, s.User().OID); err != nil {
		return nil, err
	}
	saved, err := s.System(`INSERT INTO datapunk_console.dashboards AS d (owner, name, settings) SELECT $1, $2, coalesce(nullif($3, '')::jsonb, '{}')
		WHERE (SELECT count(*) FROM datapunk_console.dashboards WHERE owner = $1 AND name <> $2) < $4
		ON CONFLICT (owner, name) DO UPDATE SET settings = coalesce(nullif($3, '')::jsonb, d.settings) RETURNING 1`, s.User().OID, name, settings, maxDashboards)
	if err != nil {
		return nil, err
	} else if saved == nil {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a role has at most %d dashboards in a database", maxDashboards)
	} else if newName == "" || newName == name {
		return nil, nil
	}
	// Taking the name of an unsaved dashboard would share its panels.
	renamed, err := s.System(`UPDATE datapunk_console.dashboards SET name = $3 WHERE owner = $1 AND name = $2
		AND NOT EXISTS (SELECT FROM datapunk_console.dashboards WHERE owner = $1 AND name = $3)
		AND NOT EXISTS (SELECT FROM datapunk_console.queries WHERE owner = $1 AND dashboard = $3) RETURNING 1`, s.User().OID, name, newName)
	if err == nil && renamed == nil {
		err = pgerr.Newf(pgerr.DuplicateObject, "dashboard \"%s\" already exists", newName)
	}
	return nil, err
}

func dropDashboard(s ext.Session, args ext.Row) (any, error) {
	found, err := removeDashboard(s, fmt.Sprint(s.User().OID), args.Text(0))
	if err == nil && !found {
		err = pgerr.Newf(pgerr.UndefinedObject, "dashboard \"%s\" does not exist", args.Text(0))
	}
	return nil, err
}

// removeDashboard unpins a dashboard's queries and deletes its row. owner is an OID.
func removeDashboard(s ext.Session, owner, name string) (found bool, err error) {
	unpinned, err := extsql.Stored(s, extension, "UPDATE datapunk_console.queries SET dashboard = NULL WHERE owner = $1::text::oid AND dashboard = $2 RETURNING 1", owner, name)
	if err != nil {
		return false, err
	}
	deleted, err := extsql.Stored(s, extension, "DELETE FROM datapunk_console.dashboards WHERE owner = $1::text::oid AND name = $2 RETURNING 1", owner, name)
	return unpinned != nil || deleted != nil, err
}
