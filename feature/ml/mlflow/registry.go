package mlflow

import (
	"cmp"
	"strconv"
	"strings"

	"datapunk/internal/textutil"
)

const versionJSON = `to_jsonb(t) - 'artifact_uri' || jsonb_build_object('version', version::text, 'status', 'READY', 'tags', mlflow.pairs(t.tags),
	'aliases', (SELECT jsonb_agg(alias ORDER BY alias) FROM mlflow.model_aliases a WHERE a.name = t.name AND a.version = t.version))`

// latestVersions returns a subquery for the latest version in each stage of a model.
func latestVersions(name string) string {
	return "(SELECT DISTINCT ON (current_stage) * FROM mlflow.model_versions v WHERE v.name = " + name + " ORDER BY current_stage, version DESC) t"
}

var registeredModels = &entity{
	name: "registered_model", table: "mlflow.registered_models", owner: "owner", updated: "last_updated_timestamp",
	key: "name = $1", identify: func(r *request) []any { return []any{r.Name} },
	json: `to_jsonb(t) - 'owner' - 'last_version' || jsonb_build_object('tags', mlflow.pairs(tags),
		'aliases', (SELECT jsonb_agg(jsonb_build_object('alias', key, 'version', value)) FROM jsonb_each_text(aliases)),
		'latest_versions', (SELECT jsonb_agg(` + versionJSON + `) FROM ` + latestVersions("t.name") + `))`,
	attributes: attributes("name creation_timestamp# last_updated_timestamp# timestamp=last_updated_timestamp#"),
	order:      "name",
}

var versions = &entity{
	name: "model_version", table: "mlflow.model_versions", updated: "last_updated_timestamp",
	owner: "(SELECT owner FROM mlflow.registered_models m WHERE m.name = t.name)",
	key:   "name = $1 AND version = $2", identify: func(r *request) []any { return []any{r.Name, int64(r.Version)} },
	json:       versionJSON,
	attributes: attributes("name run_id model_id source_path=source version_number=version# creation_timestamp# last_updated_timestamp#"),
	order:      "last_updated_timestamp DESC, name, version DESC",
}

// checkModelName refuses a name such as m/1, whose URI would be that of another model's version.
func (*request) checkModelName(name string) error {
	if strings.Contains(name, "/") {
		return invalid("the name of a model cannot contain /")
	}
	return checkName("name", name)
}

func createRegisteredModel(r *request) (object, error) {
	tags, err := r.properties(r.Tags)
	if err = cmp.Or(err, r.checkModelName(r.Name)); err != nil {
		return nil, err
	}
	role := r.session.User().OID
	if err := r.write("INSERT INTO mlflow.registered_models (name, description, tags, owner) VALUES ($1, $2, $3::jsonb, $4::oid)", r.Name, r.Description, tags, role); err != nil {
		return nil, err
	}
	return nil, r.checkLimit(maxObjects, "SELECT count(*) FROM mlflow.registered_models WHERE owner = $1::oid", role)
}

func renameVersions(r *request) error {
	old := r.Name
	r.Name = r.NewName
	return r.write("UPDATE mlflow.model_versions SET name = $2 WHERE name = $1", old, r.NewName)
}

func deleteRegisteredModel(r *request) error {
	return r.write("WITH versions AS (DELETE FROM mlflow.model_versions WHERE name = $1) DELETE FROM mlflow.registered_models WHERE name = $1", r.Name)
}

// changeVersion locks the model before its version, which serializes the changes of aliases and stages.
func changeVersion(step func(*request) error) handler {
	return then(registeredModels.change(), versions.change(step))
}

func createVersion(r *request) error {
	tags, badTag := r.properties(r.Tags)
	location, err := r.locate(r.Source)
	if err = cmp.Or(err, badTag); err != nil {
		return err
	}
	rows, err := r.session.System(`WITH model AS (
			UPDATE mlflow.registered_models SET last_version = last_version + 1, last_updated_timestamp = mlflow.now_ms() WHERE name = $1 RETURNING last_version)
		INSERT INTO mlflow.model_versions (name, version, description, source, artifact_uri, run_id, run_link, model_id, user_id, tags)
		SELECT $1, last_version, $2, $3, $4, nullif($5, ''), nullif($6, ''), nullif($7, ''), $8, $9::jsonb FROM model RETURNING version`,
		r.Name, r.Description, r.Source, location, r.RunID, r.RunLink, r.ModelID, r.session.User().Name, tags)
	if err != nil {
		return err
	}
	r.Version = integer(rows[0].Int(0))
	return r.checkLimit(maxObjects, "SELECT count(*) FROM mlflow.model_versions WHERE name = $1", r.Name)
}

func deleteVersion(r *request) error {
	if err := r.write("DELETE FROM mlflow.model_versions WHERE "+versions.key, versions.identify(r)...); err != nil {
		return err
	}
	return registeredModels.update(r, "aliases = aliases - ARRAY(SELECT key FROM jsonb_each_text(aliases) WHERE value::bigint = ?)", int64(r.Version))
}

func getDownloadURI(r *request) (object, error) {
	row, err := versions.find(r, "artifact_uri")
	if err != nil {
		return nil, err
	}
	return object{"artifact_uri": row[0]}, nil
}

func canonicalStage(name string) (string, error) {
	for _, stage := range []string{"None", "Staging", "Production", "Archived"} {
		if strings.EqualFold(name, stage) {
			return stage, nil
		}
	}
	return "", invalid("the stage must be None, Staging, Production or Archived, not %.40q", name)
}

func transitionStage(r *request) error {
	stage, err := canonicalStage(r.Stage)
	if err == nil && r.ArchiveExisting {
		if stage != "Staging" && stage != "Production" {
			return invalid("archive_existing_versions applies only to Staging and Production")
		}
		err = r.write(`UPDATE mlflow.model_versions SET current_stage = 'Archived', last_updated_timestamp = mlflow.now_ms()
			WHERE name = $1 AND current_stage = $2`, r.Name, stage)
	}
	if err != nil {
		return err
	}
	return versions.update(r, "current_stage = ?", stage)
}

func getLatestVersions(r *request) (object, error) {
	_, err := registeredModels.find(r, "name")
	for i := 0; i < len(r.Stages) && err == nil; i++ {
		r.Stages[i], err = canonicalStage(r.Stages[i])
	}
	if err != nil {
		return nil, err
	}
	return r.page("model_versions", maxPage, versionJSON, latestVersions("$1")+" WHERE $2 OR $3::jsonb ? current_stage", r.Name, len(r.Stages) == 0, textutil.JSON(r.Stages))
}

// byAlias is a condition on versions. The alias "latest" always exists.
const byAlias = `name = $1 AND (lower($2) = 'latest' OR version = (SELECT a.version FROM mlflow.model_aliases a WHERE a.name = $1 AND alias = $2))
	ORDER BY version DESC LIMIT 1`

func getVersionByAlias(r *request) (object, error) {
	return versions.getWhere(r, byAlias, r.Name, r.Alias)
}

func setAlias(r *request) error {
	if err := checkName("alias", r.Alias); err != nil {
		return err
	}
	number, prefixed := strings.CutPrefix(strings.ToLower(r.Alias), "v")
	if _, err := strconv.Atoi(number); prefixed && err == nil || strings.EqualFold(r.Alias, "latest") || strings.ContainsAny(r.Alias, "@/") {
		return invalid("the alias %q is reserved, or contains @ or /", r.Alias)
	}
	return registeredModels.update(r, "aliases = aliases || jsonb_build_object(?, ?)", r.Alias, int64(r.Version))
}

func deleteAlias(r *request) error {
	return registeredModels.update(r, "aliases = aliases - ?", r.Alias)
}
