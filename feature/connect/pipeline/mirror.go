package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/files"
	"datapunk/internal/pgerr"
)

// mirrorSource replaces the target's rows by those of all files, in one transaction, whenever a file has changed, come or gone. Its position
// is a hash of the files' versions.
type mirrorSource struct {
	*fileSource
	current map[string]mirrored // by path
	state   string              // the hash of current
	since   time.Time           // when that was first seen
	gap     bool                // a file was gone then, whose successor may be on the way
	loaded  []*entry            // by the running transaction
	checked bool                // a transaction has reported that the target is up to date
}

// mirrored is what was last seen of a file.
type mirrored struct {
	version string
	remote  files.Version
	empty   bool
	quiet   time.Duration // for how long it has to stay the same
	pace    *watch        // when to ask a server again
}

func (x *mirrorSource) wait(ctx context.Context, _ int) (bool, error) {
	if !x.poll.due(ctx, x.Schedule) {
		return false, nil
	}
	quiet, err := x.observe()
	if err != nil || x.state == x.position {
		return !x.checked, err
	}
	now := x.poll.host.Now()
	if left := x.since.Add(quiet).Sub(now); left > 0 {
		x.poll.next = now.Add(min(x.Schedule, settleTime))
		return false, nil
	}
	return true, nil
}

// observe updates current and state. It returns for how long the state has to last before the files count as complete.
func (x *mirrorSource) observe() (quiet time.Duration, err error) {
	paths, versions, err := x.list()
	if err != nil {
		return 0, err
	}
	current, hash := map[string]mirrored{}, xxhash.New()
	for _, path := range paths {
		m, err := x.look(path, versions[path])
		if pgerr.Is(err, pgerr.UndefinedFile) {
			continue
		} else if err != nil {
			return 0, err
		}
		current[path], quiet = m, max(quiet, m.quiet)
		fmt.Fprintf(hash, "%q %s ", path, m.version)
	}
	if state := fmt.Sprintf("%016x", hash.Sum64()); state != x.state {
		x.state, x.since, x.gap = state, x.poll.host.Now(), len(current) < len(x.current)
	}
	if x.current = current; x.gap || len(current) == 0 {
		quiet = max(quiet, quietTime)
	}
	return quiet, nil
}

// look finds the version of a file. It reads the content only if a server does not identify it.
func (x *mirrorSource) look(path string, listed files.Version) (mirrored, error) {
	if listed != (files.Version{}) {
		return mirrored{version: fmt.Sprint(listed), empty: listed.Size == 0, quiet: settleTime}, nil
	}
	m, now := x.current[path], x.poll.host.Now()
	if m.pace = cmp.Or(m.pace, &watch{}); now.Before(m.pace.next) {
		return m, nil
	}
	f, remote, err := files.Versioned(x.spec.Store).OpenChanged(path, m.remote)
	if f == nil {
		m.pace.postpone(now, maxRecheck)
		return m, err
	}
	defer f.Close()
	last := m.version
	m.version, m.remote, m.empty, m.quiet = fmt.Sprint(remote), remote, f.Size == 0, 0
	if local, ok := f.ReaderAt.(*os.File); ok && files.Scheme(path) == "" {
		open, known := hasWriter(local)
		if m.version, m.quiet = fmt.Sprint(identityOf(f), f.Size, f.Modified.UnixNano()), settleTime; open && known {
			m.version, m.quiet = "open", maxRecheck
		} else if !known || m.empty {
			m.quiet = quietTime
		}
		return m, nil
	}
	if remote == (files.Version{}) {
		content := xxhash.New()
		_, err = io.Copy(content, rawBytes(f))
		m.version = fmt.Sprint(content.Sum64())
	}
	if m.version != last {
		m.pace.backoff = 0
	}
	m.pace.postpone(now, maxRecheck)
	return m, err
}

func (x *mirrorSource) load(s ext.Session, l *load.Loader, limit int, more func() bool) (p progress, err error) {
	p = progress{name: files.Redacted(x.Files), position: x.state, lagUnit: "files"}
	if x.state == x.position {
		return p, nil
	}
	if x.spec.Store, err = s.Files(x.ctx); err != nil { // with the privileges of now
		return p, err
	}
	if err := cmp.Or(x.checkComplete(), x.checkMirror(s, l.Target)); err != nil {
		return p, err
	}
	prune, err := replaceRows(s, l)
	if err != nil {
		return p, err
	}
	x.loaded = nil
	for _, path := range slices.Sorted(maps.Keys(x.current)) {
		if err = x.loadFile(s, l, path, limit, more); err != nil {
			break
		}
	}
	if _, failure := x.observe(); failure == nil && x.state != p.position {
		return p, errFileChanged
	} else if err = cmp.Or(err, failure); err != nil {
		return p, err
	}
	if l.Rejected > 0 && l.Loaded == 0 {
		return p, pgerr.Newf(pgerr.DataException, "all records of \"%s\" were rejected, so \"%s\" keeps its rows", p.name, l.Target.Name).
			WithHint("With on_error => 'stop' the pipeline shows the first error.")
	}
	if err := prune(); err != nil {
		return p, err
	}
	return p, x.saveLoaded(s)
}

// checkComplete keeps a failed download from emptying the target.
func (x *mirrorSource) checkComplete() error {
	const hint = "The target keeps its rows until there is content. A header alone, or [] in JSON, empties it."
	for path, m := range x.current {
		if m.empty || m.version == "open" {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "file \"%s\" is empty, or is still open for writing", files.Redacted(path)).WithHint(hint)
		}
	}
	if len(x.current) == 0 {
		return pgerr.Newf(pgerr.UndefinedFile, "no file matches \"%s\"", files.Redacted(x.Files)).WithHint(hint)
	}
	return nil
}

func (x *mirrorSource) loadFile(s ext.Session, l *load.Loader, path string, limit int, more func() bool) (err error) {
	spec, before := x.spec, l.Ledger
	raw, err := spec.Store.Open(path)
	if err != nil {
		return err
	}
	defer raw.Close()
	spec.Name, spec.Store, spec.Spelling.Earlier = path, load.Opened{File: *raw}, x.registry.settled
	if spec.Earlier, err = x.batchTypes(s); err != nil {
		return err
	}
	f, err := l.OpenFile(x.ctx, spec)
	if err != nil {
		return err
	}
	defer f.Close()
	for done := false; !done; more() {
		if done, err = f.Load(l, limit); err != nil {
			return err
		}
	}
	e := x.registry.entryAt(path)
	e.Position, e.version, e.done, e.loadedAt = f.Position, fingerprint{Size: raw.Size}, true, x.poll.host.Now()
	e.Ledger = load.Ledger{Read: l.Read - before.Read, Loaded: l.Loaded - before.Loaded, Rejected: l.Rejected - before.Rejected,
		Filtered: l.Filtered - before.Filtered, Rows: l.Rows - before.Rows}
	e.Settled = x.registry.settled.With(f.Settled) // the rows of earlier versions are replaced
	x.loaded = append(x.loaded, &e)
	return x.saveBatchTypes(s, f.Types)
}

// saveLoaded replaces the pipeline's rows of datapunk.pipeline_files.
func (x *mirrorSource) saveLoaded(s ext.Session) (err error) {
	for _, sql := range []string{"SELECT FROM datapunk_pipeline.pipelines WHERE id = $1 FOR NO KEY UPDATE", "DELETE FROM datapunk_pipeline.files WHERE pipeline = $1"} {
		if _, err := s.System(sql, x.id); err != nil {
			return err
		}
	}
	x.registry.migrated, err = migrated(s)
	for i := 0; i < len(x.loaded) && err == nil; i++ {
		err = x.registry.insertRow(s, x.loaded[i])
	}
	return err
}

func (x *mirrorSource) finish(_ context.Context, _ progress, err error) error {
	if x.checked = err == nil; x.checked {
		for _, e := range x.loaded {
			x.registry.settled = x.registry.settled.With(e.Settled)
		}
	}
	if x.loaded = nil; errors.Is(err, errFileChanged) {
		return nil
	}
	return err
}
