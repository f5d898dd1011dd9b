package mlflow

import (
	"encoding/json"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

const (
	partBytes = 1 << 20
	maxPath   = 1024

	// below selects the files under the directory $1: '0' follows '/'.
	below      = "path > $1 || '/' AND path < $1 || '0'"
	atOrBelow  = "path >= $1 AND path < $1 || '0' AND (path = $1 OR path > $1 || '/')"
	deleteTree = "WITH parts AS (DELETE FROM mlflow.artifact_parts WHERE " + atOrBelow + ") DELETE FROM mlflow.artifacts WHERE " + atOrBelow
)

// storedPath returns the path of a URI in mlflow.artifacts.
func storedPath(uri string) (string, error) {
	rest, stored := strings.CutPrefix(uri, "mlflow-artifacts:/")
	if !stored {
		return "", pgerr.Unsupported("reading artifacts outside the database (%.200q)", uri)
	}
	return strings.Trim(rest, "/"), nil
}

// lockPath locks the experiment with whose ID the request's path begins.
func (r *request) lockPath() error {
	first, rest, _ := strings.Cut(r.Path, "/")
	id, _ := strconv.ParseInt(first, 10, 64)
	if strconv.FormatInt(id, 10) != first || rest == "" || !fs.ValidPath(r.Path) || len(r.Path) > maxPath {
		return invalid("the artifact path %.200q must begin with an experiment's ID, have no empty, . or .. part, and have at most %d bytes", r.Path, maxPath)
	}
	r.ExperimentID = integer(id)
	return experiments.lockActive(r, "KEY SHARE")
}

// checkFilePath refuses a path that would make a name both a file and a directory, of which clients would download only one.
func (r *request) checkFilePath() error {
	rows, err := r.session.System("SELECT path FROM mlflow.artifacts WHERE "+below+" LIMIT 1", r.Path)
	for parent := path.Dir(r.Path); parent != "." && len(rows) == 0 && err == nil; parent = path.Dir(parent) {
		rows, err = r.session.System("SELECT path FROM mlflow.artifacts WHERE path = $1", parent)
	}
	if len(rows) > 0 {
		return invalid("the artifact path %q conflicts with the file %q", r.Path, rows[0].Text(0))
	}
	return err
}

// writeArtifact replaces a file or appends to it. The file's row in mlflow.artifacts serializes writers.
func writeArtifact(s ext.Session, args ext.Row) (any, error) {
	r, data, appending := &request{session: s, Path: args.Text(0)}, args[1].([]byte), args.Bool(2)
	if err := r.lockPath(); err != nil {
		return nil, err
	}
	if err := r.checkFilePath(); err != nil {
		return nil, err
	}
	rows, err := s.System(`INSERT INTO mlflow.artifacts AS a VALUES ($1, $2, $3)
		ON CONFLICT (path) DO UPDATE SET size = $3 + CASE WHEN $4 THEN a.size ELSE 0 END RETURNING size - $3`, r.Path, int64(r.ExperimentID), len(data), appending)
	if err != nil {
		return nil, err
	}
	// A file counts as at least 16 kB, which also limits their number.
	if err := r.checkLimit(maxArtifactSpace, "SELECT ceil(sum(greatest(size, 16384)) / 1048576)::bigint FROM mlflow.artifacts WHERE "+below,
		strconv.FormatInt(int64(r.ExperimentID), 10)); err != nil {
		return nil, err
	}
	start := rows[0].Int(0)
	err = r.write("DELETE FROM mlflow.artifact_parts WHERE path = $1 AND start >= $2", r.Path, start)
	for at := 0; err == nil && (at == 0 || at < len(data)); at += partBytes {
		err = r.write("INSERT INTO mlflow.artifact_parts VALUES ($1, $2, $3)", r.Path, start+int64(at), data[at:min(at+partBytes, len(data))])
	}
	return nil, err
}

func deleteArtifacts(r *request) (object, error) {
	r.Path = strings.TrimSuffix(r.Path, "/")
	if err := r.lockPath(); err != nil {
		return nil, err
	}
	return nil, r.write(deleteTree, r.Path)
}

// list returns the entries of a directory, with a prefix before their names.
func (r *request) list(directory, prefix string) ([]json.RawMessage, error) {
	return r.documents(`jsonb_build_object('path', ltrim($2 || '/', '/') || name, 'is_dir', name <> max(rest), 'file_size', max(size) FILTER (WHERE name = rest))`,
		"mlflow.artifacts, substr(path, length($1) + 2) rest, split_part(rest, '/', 1) name WHERE "+below+" GROUP BY name ORDER BY name", path.Clean(directory), prefix)
}

func listArtifacts(r *request) (object, error) {
	files, err := r.list(r.Path, "")
	return object{"files": files}, err
}

func listRunArtifacts(r *request) (object, error) {
	row, err := runs.find(r, "artifact_uri")
	if err != nil {
		return nil, err
	}
	root, err := storedPath(row.Text(0))
	if err != nil {
		return nil, err
	}
	files, err := r.list(root+"/"+r.Path, strings.Trim(r.Path, "/"))
	return object{"root_uri": row[0], "files": files}, err
}
