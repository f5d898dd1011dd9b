package pipeline

import (
	"cmp"
	"encoding/json"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/pgerr"
)

const (
	// retention is how long after its last load a file that is gone is remembered.
	retention = 64 * 24 * time.Hour
	// maxReplaced is the number of replaced files that a pipeline remembers.
	maxReplaced = 1000
)

// fileKey is the key of datapunk_pipeline.files within a pipeline. Generations ascend.
type fileKey struct {
	path       string
	generation int64
}

// entry is a row of datapunk_pipeline.files. Its exported fields are the column state, which rows of earlier versions lack.
type entry struct {
	fileKey
	stored    fileKey     // where the table has it; zero if nowhere
	version   fingerprint // of the bytes that were given to the reader
	done      bool
	loadedAt  time.Time
	forgotten bool

	load.Position
	Ledger   load.Ledger `json:"ledger,omitzero"`
	Identity string      `json:"identity,omitempty"`
	Modified time.Time   `json:"modified,omitzero"`
	// Head is that of the decompressed content when its first records were loaded. Any later copy begins with it.
	Head     fingerprint `json:"head,omitzero"`
	Samples  []uint32    `json:"samples,omitempty"` // see sampleLines
	Marks    []uint64    `json:"marks,omitempty"`   // see markLines
	ETag     string      `json:"etag,omitempty"`
	Gone     time.Time   `json:"gone,omitzero"` // when an S3 object was first missed
	Packed   bool        `json:"packed,omitempty"`
	Grown    bool        `json:"grown,omitempty"`
	Followed bool        `json:"followed,omitempty"` // it was rotated to a name outside the pattern
	Replaced bool        `json:"replaced,omitempty"` // its path has other content now

	Remote files.Version `json:"remote,omitzero"` // of a URL or an S3 object

	// Filled is mirrorSource.filled.
	Filled []string `json:"filled,omitempty"`

	Digest      digest `json:"digest,omitzero"`
	RenamedFrom string `json:"renamed_from,omitempty"` // of an S3 object
}

// editBytes is how much of a rewritten file is searched for lines that it had before.
const editBytes = 16 << 10

// describe makes an entry that of a file, which is the watched one or its beginning.
func (e *entry) describe(f *format.File, w *watch) (err error) {
	e.Identity, e.Modified, e.Packed, e.Grown = w.identity, w.modified, w.packed, w.grown
	if e.Last == 0 || e.Head.Size == 0 {
		head := headOf(f)
		e.Head = fingerprint{int64(len(head)), int64(crc32.ChecksumIEEE(head))}
	}
	e.ETag, e.Remote, e.Gone = f.ETag, w.remote, time.Time{}
	e.version, err = fingerprintOf(rawBytes(f), f.Size)
	return err
}

// registry has the files that a pipeline has read. Its changes are stored together by the next transaction.
type registry struct {
	pipeline   int64
	current    map[string]*entry // by path
	replaced   []*entry          // oldest first
	generation int64             // the last one
	changed    map[*entry]bool
	width      load.Width       // of the last file without a header
	settled    spelling.Settled // by all files
}

func readRegistry(s ext.Session, pipeline int64) (*registry, error) {
	rows, err := s.System(`SELECT path, generation, size, fingerprint, line, done, loaded_at, coalesce(state, '{}')
		FROM datapunk_pipeline.files WHERE pipeline = $1 ORDER BY generation`, pipeline)
	g := &registry{pipeline: pipeline, current: map[string]*entry{}, changed: map[*entry]bool{}}
	var latest time.Time
	for _, r := range rows {
		e, line, state := &entry{}, int64(0), ""
		if err := r.Scan(&e.path, &e.generation, &e.version.Size, &e.version.Sum, &line, &e.done, &e.loadedAt, &state); err != nil {
			return nil, err
		}
		if json.Unmarshal([]byte(state), e) != nil || min(e.version.Size, e.Offset, e.Digest.Size) < 0 {
			return nil, pgerr.Newf(pgerr.DataCorrupted, "the state of a pipeline's file is invalid")
		}
		g.settled = g.settled.With(e.Settled)
		if e.Width.Values > 0 && !e.loadedAt.Before(latest) {
			g.width, latest = e.Width, e.loadedAt
		}
		if e.stored, e.Last, g.generation = e.fileKey, line, e.generation; e.Replaced {
			g.replaced = append(g.replaced, e)
		} else {
			g.current[e.path] = e
		}
	}
	return g, err
}

// entryAt returns a copy of the entry of a path, or a new one.
func (g *registry) entryAt(path string) entry {
	if e := g.current[path]; e != nil {
		return *e
	}
	g.generation++
	return entry{fileKey: fileKey{path, g.generation}}
}

func (g *registry) all() []*entry {
	return slices.AppendSeq(slices.Clone(g.replaced), maps.Values(g.current))
}

func (g *registry) detach(e *entry) {
	if g.changed[e] = true; e.Replaced {
		g.replaced = slices.DeleteFunc(g.replaced, func(other *entry) bool { return other == e })
	} else {
		delete(g.current, e.path)
	}
}

// vacate marks the file at a path as replaced, if there is one.
func (g *registry) vacate(path string) {
	if e := g.current[path]; e != nil {
		g.detach(e)
		e.Replaced, g.replaced = true, append(g.replaced, e)
	}
}

func (g *registry) move(e *entry, path string) {
	g.detach(e)
	g.vacate(path)
	g.generation++
	e.fileKey, e.Replaced, g.current[path] = fileKey{path, g.generation}, false, e
}

func (g *registry) forget(e *entry) {
	g.detach(e)
	e.forgotten = true
}

// save writes the changed entries. loading, unless it is nil, supersedes the one at its path.
func (g *registry) save(s ext.Session, loading *entry) (err error) {
	list := slices.Collect(maps.Keys(g.changed))
	if loading != nil {
		list = append(slices.DeleteFunc(list, func(e *entry) bool { return e == g.current[loading.path] }), loading)
	}
	for _, step := range []func(ext.Session, *entry) error{g.deleteRow, g.insertRow} { // files may have exchanged their paths
		for i := 0; i < len(list) && err == nil; i++ {
			err = step(s, list[i])
		}
	}
	return err
}

// keyOf returns where an entry is stored.
func (g *registry) keyOf(e *entry) fileKey {
	if e.forgotten {
		return fileKey{}
	}
	return e.fileKey
}

func (g *registry) deleteRow(s ext.Session, e *entry) (err error) {
	if e.stored.path != "" {
		_, err = s.System("DELETE FROM datapunk_pipeline.files WHERE pipeline = $1 AND path = $2 AND generation = $3", g.pipeline, e.stored.path, e.stored.generation)
	}
	return err
}

func (g *registry) insertRow(s ext.Session, e *entry) error {
	state, err := json.Marshal(e)
	if err == nil && g.keyOf(e).path != "" {
		_, err = s.System("INSERT INTO datapunk_pipeline.files VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9::jsonb)",
			g.pipeline, e.path, e.version.Size, e.version.Sum, e.Last, e.done, e.loadedAt, e.generation, string(state))
	}
	return err
}

// committed is called after a transaction has saved the changes, with the same argument.
func (g *registry) committed(loading *entry) {
	for e := range g.changed {
		e.stored = g.keyOf(e)
	}
	if clear(g.changed); loading != nil {
		loading.stored = g.keyOf(loading)
		g.current[loading.path] = new(*loading)
		g.width, g.settled = cmp.Or(loading.Width, g.width), g.settled.With(loading.Settled)
	}
}
