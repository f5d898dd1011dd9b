package pipeline

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
)

// mirrorSource replaces the target's rows by those of all files, in one transaction, whenever a file has changed, come or gone. Its position
// is a hash of the files' versions.
type mirrorSource struct {
	*fileSource
	current map[string]mirrored // by path
	state   string              // the hash of current
	since   time.Time           // when that was first seen
	begun   bool                // some version was loaded
	gap     bool                // a file was gone then, whose successor may be on the way
	settled spelling.Settled    // by earlier versions and the running transaction
	filled  []string            // the target's columns that some version has had, with upsert
	entries []*entry            // by the running transaction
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
		open, known := platform.HasWriter(local)
		if m.version, m.quiet = fmt.Sprint(identityOf(f), f.Size, f.Modified.UnixNano()), settleTime; open && known {
			m.version, m.quiet = "open", maxRecheck
		} else if !known && mayBePartial(f, x.registry.current[path], now) {
			m.quiet = quietLogTime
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
		m.pace.postponed = 0
	}
	m.pace.postpone(now, maxRecheck)
	return m, err
}

// mayBePartial reports whether a local file whose writers are unknown could be a stalled download: it was written a moment ago, and over the
// loaded version or with fewer bytes. loaded may be nil.
func mayBePartial(f *format.File, loaded *entry, now time.Time) bool {
	return loaded != nil && now.Sub(f.Modified) < quietLogTime && (f.Size < loaded.version.Size || identityOf(f) == loaded.Identity) &&
		!f.Modified.Equal(loaded.Modified)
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
	x.settled = x.registry.settled
	for _, e := range x.registry.current {
		x.filled = slices.Compact(slices.Sorted(slices.Values(append(x.filled, e.Filled...))))
	}
	err = x.replace(s, l, func(l *load.Loader) error { return x.loadFiles(s, l, limit, more) })
	if _, failure := x.observe(); failure == nil && x.state != p.position {
		return p, errFileChanged
	} else if err = cmp.Or(err, failure); err != nil {
		return p, err
	}
	if l.Rejected > 0 && l.Loaded == 0 {
		return p, pgerr.Newf(pgerr.DataException, "all records of \"%s\" were rejected, so \"%s\" keeps its rows", p.name, l.Target.Name).
			WithHint("With on_error => 'stop' the pipeline shows the first error.")
	}
	return p, x.saveLoaded(s)
}

// loadFiles loads all files. An ambiguous one has another turn after the others, unless the loader has taken rows of it.
func (x *mirrorSource) loadFiles(s ext.Session, l *load.Loader, limit int, more func() bool) error {
	x.entries = nil
	paths, postponed := slices.Sorted(maps.Keys(x.current)), map[string]bool{}
	for i := 0; i < len(paths); i++ {
		read := l.Read
		err := x.loadFile(s, l, paths[i], limit, more)
		if _, unsettled := errors.AsType[spelling.Unsettled](err); unsettled && !postponed[paths[i]] && (l.Read == read || l.Write != nil) {
			paths, postponed[paths[i]] = append(paths, paths[i]), true
		} else if err != nil {
			return err
		}
	}
	return nil
}

// checkContent refuses a file that has none of the expected names, such as a blank one or a server's error message.
func (x *mirrorSource) checkContent(s ext.Session, l *load.Loader, spec load.FileSpec, raw *format.File) error {
	name, err := spec.ResolveFormat()
	if err != nil || name != "csv" && name != "json" || x.NewColumns == load.Add && !x.begun {
		return err
	}
	table, err := files.Open(spec.Store, "read_"+name, []string{spec.Name}, format.Request{Options: maps.Clone(spec.Options), Partial: true,
		Values: s.Env().Format, Interrupt: s.Env().Interrupt, Reject: func(format.Rejected) error { return nil },
		Expects: func(string) bool { return true }})
	if err != nil {
		return err
	}
	defer table.Close()
	words := strings.FieldsFunc(strings.ToLower(x.Transform), func(r rune) bool { return !isAlphanumeric(r) && r != '_' })
	expected := func(c format.Column) bool {
		return c.Name == "column0" || hasColumn(l, c.Name) || slices.Contains(words, strings.ToLower(c.Name)) || strings.Contains(x.Transform, `"`+c.Name+`"`)
	}
	stored := table.Columns()[:files.StoredColumns(table)]
	if slices.ContainsFunc(stored, expected) || len(stored) > 1 && strings.Contains(x.Transform, "(batch)") ||
		name == "json" && string(bytes.Join(bytes.Fields(headOf(raw)), nil)) == "[]" {
		return nil
	}
	return raw.Errorf(pgerr.BadCopyFileFormat, "it has none of the columns that the pipeline reads").WithHint(keepsRows)
}

const keepsRows = "The target keeps its rows until there is content. A header alone, or [] in JSON, empties it."

// checkComplete keeps a failed download from emptying the target.
func (x *mirrorSource) checkComplete() error {
	for path, m := range x.current {
		if m.empty || m.version == "open" {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "file \"%s\" is empty, or is still open for writing", files.Redacted(path)).WithHint(keepsRows)
		}
	}
	if len(x.current) == 0 {
		return pgerr.Newf(pgerr.UndefinedFile, "no file matches \"%s\"", files.Redacted(x.Files)).WithHint(keepsRows)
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
	spec.Name, spec.Store, spec.Spelling.Earlier = path, load.Opened{File: *raw}, x.settled
	if err := x.checkContent(s, l, spec, raw); err != nil {
		return err
	}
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
	e.Identity, e.Modified = identityOf(raw), raw.Modified
	e.Ledger = load.Ledger{Read: l.Read - before.Read, Loaded: l.Loaded - before.Loaded, Rejected: l.Rejected - before.Rejected,
		Filtered: l.Filtered - before.Filtered, Rows: l.Rows - before.Rows}
	x.settled = x.settled.With(f.Settled)
	e.Settled, e.Filled = x.settled, x.filled // the entries of earlier versions are replaced
	x.entries = append(x.entries, &e)
	return x.saveBatchTypes(s, f.Types)
}

// saveLoaded replaces the pipeline's rows of datapunk.pipeline_files.
func (x *mirrorSource) saveLoaded(s ext.Session) (err error) {
	for _, sql := range []string{"SELECT FROM datapunk_pipeline.pipelines WHERE id = $1 FOR NO KEY UPDATE", "DELETE FROM datapunk_pipeline.files WHERE pipeline = $1"} {
		if _, err := s.System(sql, x.id); err != nil {
			return err
		}
	}
	for _, e := range x.entries {
		if err := x.registry.insertRow(s, e); err != nil {
			return err
		}
	}
	return nil
}

func (x *mirrorSource) finish(_ context.Context, _ progress, err error) error {
	if x.checked = err == nil; x.checked && x.entries != nil {
		x.registry.settled, x.begun = x.settled, true
		clear(x.registry.current)
		for _, e := range x.entries {
			x.registry.current[e.path] = e
		}
	}
	if x.entries = nil; errors.Is(err, errFileChanged) {
		return nil
	}
	return err
}
