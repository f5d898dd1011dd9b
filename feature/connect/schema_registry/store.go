package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"datapunk/ext"
)

// maxVersions limits the versions of a subject.
const maxVersions = 1000

// entry is a version of a subject, as the API writes it.
type entry struct {
	Subject    string      `json:"subject,omitempty"`
	Version    int64       `json:"version,omitempty"`
	ID         int64       `json:"id,omitempty"`
	Type       string      `json:"schemaType,omitempty"` // empty for Avro
	References []reference `json:"references,omitempty"`
	Schema     string      `json:"schema"`
	Deleted    bool        `json:"deleted,omitempty"`
}

type reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int64  `json:"version"`
}

// store is the registry's tables within one transaction.
type store struct {
	ctx   context.Context
	query func(sql string, args ...any) ([]ext.Row, error)
}

// entries returns the versions that meet a constant condition, by subject and version.
func (s store) entries(condition string, args ...any) (list []entry, err error) {
	rows, err := s.query(`SELECT subject, version::bigint, id::bigint, nullif(schema_type, 'AVRO'), schema, deleted, refs::text
		FROM schema_registry.versions JOIN schema_registry.schemas USING (id) WHERE `+condition+` ORDER BY 1, 2`, args...)
	for _, r := range rows {
		var e entry
		var references string
		if err := r.Scan(&e.Subject, &e.Version, &e.ID, &e.Type, &e.Schema, &e.Deleted, &references); err != nil {
			return nil, err
		}
		if err := json.Unmarshal([]byte(references), &e.References); err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	return list, err
}

// column returns the first column of a query.
func (s store) column(sql string, args ...any) ([]any, error) {
	rows, err := s.query(sql, args...)
	values := make([]any, len(rows))
	for i, r := range rows {
		values[i] = r[0]
	}
	return values, err
}

// numbers returns the version numbers of a subject, which has to exist.
func (s store) numbers(subject string, deleted bool) ([]any, error) {
	list, err := s.column("SELECT version::bigint FROM schema_registry.versions WHERE subject = $1 AND ($2 OR NOT deleted) ORDER BY 1", subject, deleted)
	if err == nil && len(list) == 0 {
		return nil, fail(subjectNotFound, "Subject '%s' not found.", subject)
	}
	return list, err
}

// version returns a version by its number, or "latest".
func (s store) version(subject, version string, deleted bool) (entry, error) {
	latest := version == "latest" || version == "-1"
	n, err := strconv.ParseInt(version, 10, 32)
	if !latest && (err != nil || n < 1) {
		return entry{}, fail(invalidVersion, "Version '%s' is neither a positive integer nor \"latest\".", version)
	}
	numbers, err := s.numbers(subject, deleted)
	if err != nil {
		return entry{}, err
	}
	if latest {
		n = numbers[len(numbers)-1].(int64)
	}
	list, err := s.entries("subject = $1 AND version = $2 AND ($3 OR NOT deleted)", subject, n, deleted)
	if list == nil {
		return entry{}, cmp.Or(err, fail(versionNotFound, "Version %d not found.", n))
	}
	return list[0], nil
}

// setting is a property of a subject or of the registry.
type setting struct {
	name, shown      string   // in requests; in the answer to GET
	values           []string // the default first
	invalid, missing int
}

var (
	levelSetting = setting{"compatibility", "compatibilityLevel",
		strings.Fields("BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE NONE"), invalidLevel, noSubjectLevel}
	modeSetting = setting{"mode", "mode", strings.Fields("READWRITE READONLY IMPORT"), invalidMode, noSubjectMode}
)

// get returns the value that applies to a subject, and whether the subject has its own.
func (s store) get(k setting, subject string) (value string, own bool, err error) {
	rows, err := s.query("SELECT value, subject = $2 FROM schema_registry.settings WHERE name = $1 AND subject IN ('', $2) ORDER BY 2 DESC", k.name, subject)
	if len(rows) == 0 {
		return k.values[0], subject == "", err
	}
	return rows[0].Text(0), rows[0].Bool(1), err
}

// beginChange serializes changes, and returns the subject's mode if that allows them.
func (s store) beginChange(subject string) (mode string, err error) {
	if _, err := s.query("LOCK schema_registry.versions IN EXCLUSIVE MODE"); err != nil {
		return "", err
	}
	if mode, _, err = s.get(modeSetting, subject); mode == "READONLY" {
		return "", fail(notPermitted, "Subject '%s' is in read-only mode.", subject)
	}
	return mode, err
}

// find returns the subject's latest version with a fingerprint. Its ID is 0 if there is none.
func (s store) find(subject, fingerprint string, deleted bool) (entry, error) {
	list, err := s.entries("subject = $1 AND fingerprint = $2 AND ($3 OR NOT deleted)", subject, fingerprint, deleted)
	if list == nil {
		return entry{}, err
	}
	return list[len(list)-1], nil
}

// register adds a version, or returns the one that has the schema. That needs no right to write, since producers do it whenever they start.
func (s store) register(e entry) (entry, error) {
	if e.Subject == "" || len(e.Subject) > 1000 || strings.ContainsFunc(e.Subject, unicode.IsControl) || strings.HasPrefix(e.Subject, ":.") {
		return e, fail(invalidSubject, "Subject %q is invalid: it needs 1 to 1000 bytes without control characters, and contexts are not supported.", e.Subject)
	}
	parsed, err := s.parse(&e)
	if err != nil {
		return e, err
	}
	fingerprint, mode := fingerprintOf(e, parsed), ""
	for {
		if old, err := s.find(e.Subject, fingerprint, false); err != nil || old.ID != 0 && (e.ID <= 0 || e.ID == old.ID) {
			return old, err
		} else if mode != "" {
			break
		}
		if mode, err = s.beginChange(e.Subject); err != nil {
			return e, err
		}
	}
	if (mode == "IMPORT") != (e.ID > 0) {
		return e, fail(notPermitted, "An id has to be given in IMPORT mode, and only then.")
	}
	if mode != "IMPORT" {
		if found, err := s.check(e, ""); err != nil || found != nil {
			return e, cmp.Or(err, fail(incompatible, "Schema being registered is incompatible with an earlier schema for subject \"%s\": %s",
				e.Subject, strings.Join(describe(found), "; ")))
		}
	}
	return s.insert(e, fingerprint)
}

func (s store) insert(e entry, fingerprint string) (entry, error) {
	rows, err := s.query(`SELECT count(*), coalesce(max(version), 0) + 1::bigint, bool_or(version = $3),
			coalesce((SELECT min(id) FROM schema_registry.schemas WHERE fingerprint = $2), (SELECT max(id) + 1 FROM schema_registry.schemas), 1)::bigint,
			(SELECT fingerprint <> $2 FROM schema_registry.schemas WHERE id = $4)
		FROM schema_registry.versions WHERE subject = $1`, e.Subject, fingerprint, e.Version, e.ID)
	if err != nil {
		return e, err
	}
	var versions, nextVersion, id int64
	var versionTaken, idTaken bool
	switch err := rows[0].Scan(&versions, &nextVersion, &versionTaken, &id, &idTaken); {
	case err != nil:
		return e, err
	case versions >= maxVersions:
		return e, fail(notPermitted, "A subject can have at most %d versions. Delete some permanently.", maxVersions)
	case versionTaken || idTaken:
		return e, fail(notPermitted, "The id or version belongs to another schema.")
	case e.ID <= 0 && e.Version > 0 && e.Version != nextVersion:
		return e, fail(invalidSchema, "The next version is %d.", nextVersion)
	}
	e.Version, e.ID = cmp.Or(max(e.Version, 0), nextVersion), cmp.Or(max(e.ID, 0), id)
	references, _ := json.Marshal(append([]reference{}, e.References...))
	_, err = s.query(`WITH added AS (INSERT INTO schema_registry.schemas VALUES ($1, $2, $3, $4::text::jsonb, $5) ON CONFLICT DO NOTHING)
		INSERT INTO schema_registry.versions VALUES ($6, $7, $1)`, e.ID, cmp.Or(e.Type, "AVRO"), e.Schema, string(references), fingerprint, e.Subject, e.Version)
	return e, err
}

// referrers returns the ids of the schemas that refer to a version.
func (s store) referrers(subject string, version any, deleted bool) ([]any, error) {
	pattern, _ := json.Marshal([]any{map[string]any{"subject": subject, "version": version}})
	return s.column(`SELECT DISTINCT id::bigint FROM schema_registry.versions JOIN schema_registry.schemas USING (id)
		WHERE refs @> $1::text::jsonb AND ($2 OR NOT deleted) ORDER BY 1`, string(pattern), deleted)
}

// remove deletes versions of a subject. A soft deletion keeps their ids readable.
func (s store) remove(subject string, versions []any, permanent bool) error {
	statement := "UPDATE schema_registry.versions SET deleted = true"
	if permanent {
		statement = "DELETE FROM schema_registry.versions"
	}
	for _, version := range slices.Backward(versions) {
		if ids, err := s.referrers(subject, version, permanent); err != nil || len(ids) > 0 {
			return cmp.Or(err, fail(stillReferenced, "Version %d of subject '%s' is referenced by the schemas %v.", version, subject, ids))
		}
		if _, err := s.query(statement+" WHERE subject = $1 AND version = $2", subject, version); err != nil {
			return err
		}
	}
	return nil
}
