package registry

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

const (
	// MaxModelBytes limits the stored form of a model, and of all that a node caches.
	MaxModelBytes = 256 << 20
	partBytes     = 1 << 20
	maxModels     = 1000 // of a project
)

// Version describes a new model. Empty JSON stands for {}.
type Version struct {
	Algorithm, Search                              string
	Hyperparams, Metrics, SearchParams, SearchArgs string // JSON
	Snapshot                                       int64  // 0 for none
	Score                                          any    // nil, or a finite float64 of which higher is better
}

// Save stores a prepared model. Past maxModels it removes the oldest that was never deployed.
func (p *Project) Save(s ext.Session, m *model.Model, v Version) (id int64, err error) {
	data, err := m.Marshal()
	if len(data) > MaxModelBytes {
		err = pgerr.Newf(pgerr.ProgramLimitExceeded, "the model exceeds %d MB", MaxModelBytes>>20)
	}
	if err = cmp.Or(err, p.lock(s)); err != nil {
		return 0, err
	}
	rows, err := s.System(`INSERT INTO pgml.models (project_id, snapshot_id, num_features, algorithm, search, hyperparams, metrics, search_params, search_args, score, digest)
		VALUES ($1, nullif($2, 0), $3, $4, nullif($5, ''), $6::jsonb, $7::jsonb, $8::jsonb, $9::jsonb, $10::float8, $11) RETURNING id`,
		p.ID, v.Snapshot, m.Features(), v.Algorithm, v.Search, cmp.Or(v.Hyperparams, "{}"), cmp.Or(v.Metrics, "{}"), cmp.Or(v.SearchParams, "{}"),
		cmp.Or(v.SearchArgs, "{}"), v.Score, digestOf(data))
	if err != nil {
		return 0, err
	}
	id = rows[0].Int(0)
	for i, part := range slices.Collect(slices.Chunk(data, partBytes)) {
		if _, err := s.System("INSERT INTO pgml.files VALUES ($1, $2, $3)", id, i, part); err != nil {
			return 0, err
		}
	}
	return id, p.deleteModels(s, `id IN (SELECT id FROM pgml.models WHERE project_id = $1
		AND id NOT IN (SELECT model_id FROM pgml.deployments WHERE project_id = $1) ORDER BY id DESC OFFSET $2)`, maxModels)
}

// deleteModels removes the models that meet a constant condition with their files and deployments, and then the snapshots
// without a model, except for the latest.
func (p *Project) deleteModels(s ext.Session, condition string, args ...any) error {
	_, err := s.System(`WITH gone AS (DELETE FROM pgml.models WHERE project_id = $1 AND `+condition+` RETURNING id),
			files AS (DELETE FROM pgml.files WHERE model_id = ANY (ARRAY(SELECT id FROM gone)))
		DELETE FROM pgml.deployments WHERE project_id = $1 AND model_id IN (SELECT id FROM gone)`, append([]any{p.ID}, args...)...)
	if err != nil {
		return err
	}
	_, err = s.System(`DELETE FROM pgml.snapshots s WHERE project_id = $1 AND id < (SELECT max(id) FROM pgml.snapshots WHERE project_id = $1)
		AND NOT EXISTS (SELECT FROM pgml.models WHERE project_id = $1 AND snapshot_id = s.id)`, p.ID)
	return err
}

func digestOf(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// Load returns a model of the project, from the node's cache if possible.
func (p *Project) Load(s ext.Session, id int64) (*model.Model, error) {
	rows, err := s.System("SELECT digest FROM pgml.models WHERE id = $1 AND project_id = $2", id, p.ID)
	if len(rows) == 0 {
		return nil, cmp.Or(err, errNoModel(id))
	}
	digest, c := rows[0].Text(0), State[cache](s.Host())
	if m := c.get(digest); m != nil {
		return m, nil
	}
	data, err := readFile(s, id)
	if err != nil || digestOf(data) != digest {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.DataCorrupted, "the file of model %d is missing or damaged", id))
	}
	m, err := model.Unmarshal(data)
	if err == nil {
		c.put(cached{digest, m, len(data)})
	}
	return m, err
}

func readFile(s ext.Session, id int64) (data []byte, err error) {
	const expansion = 6 // of a file when it is decoded
	var memory budget.Growth
	for part := 0; ; part++ {
		rows, err := s.System("SELECT data FROM pgml.files WHERE model_id = $1 AND part = $2", id, part)
		if len(rows) == 0 {
			return data, err
		}
		if err := memory.Add(expansion * partBytes); err != nil {
			return nil, err
		}
		data = append(data, rows[0][0].([]byte)...)
	}
}

// cache finds models by their content, so a rollback, a branch or a restore never makes it stale.
type cache struct {
	mu      sync.Mutex
	entries []cached // most recently used first
}

type cached struct {
	digest string
	model  *model.Model
	bytes  int
}

const maxCached = 256

func (c *cache) get(digest string) *model.Model {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, e := range c.entries {
		if e.digest == digest {
			copy(c.entries[1:], c.entries[:i])
			c.entries[0] = e
			return e.model
		}
	}
	return nil
}

func (c *cache) put(added cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept, total := []cached{added}, added.bytes
	for _, e := range c.entries {
		if e.digest != added.digest && total+e.bytes <= MaxModelBytes && len(kept) < maxCached {
			kept, total = append(kept, e), total+e.bytes
		}
	}
	c.entries = kept
}

func dropModel(s ext.Session, args ext.Row) (any, error) {
	p, err := OfModel(s, args.Int(0), Manage)
	if err == nil {
		err = p.lock(s)
	}
	if err != nil {
		return nil, err
	}
	if deployed, err := p.Deployed(s); err != nil || deployed == args.Int(0) {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.ObjectInUse, "model %d is deployed", deployed))
	}
	return nil, p.deleteModels(s, "id = $2", args[0])
}
