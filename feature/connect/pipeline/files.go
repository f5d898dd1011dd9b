package pipeline

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

// fileSource loads the files of a pattern. An error in one file does not hold up the others.
type fileSource struct {
	*pipeline
	ctx      context.Context
	spec     load.FileSpec
	poll     poll
	registry *registry
	watches  map[string]*watch // by path

	queue   []*watch // to be loaded
	waiting int64    // files that are settling, unfinished or failing
	failing bool
	open    *openFile // of queue[0], or nil

	loaded map[fingerprint]*entry // see refuseCopy
}

// openFile is a file that is being loaded.
type openFile struct {
	*load.File
	raw     *format.File
	entry   entry // as it is once the transaction commits
	partial bool  // its last line is left for later
	ended   bool

	digester *digester
}

func openFiles(ctx context.Context, s ext.Session, p *pipeline) (_ source, err error) {
	x := &fileSource{pipeline: p, ctx: ctx, poll: poll{host: s.Host()}, watches: map[string]*watch{}}
	if x.spec, err = fileSpec(s, p.Format, p.Options); err != nil {
		return nil, err
	}
	if x.spec.Types != nil && p.Transform == "" {
		return nil, invalid("option \"types\" applies only with a transform").WithDetail("Without one, values are read as the target's types.")
	}
	if x.spec.Store, err = s.Files(ctx); err != nil {
		return nil, err
	}
	if p.id == 0 { // it is being created
		_, _, err := x.list()
		return nil, err
	}
	if x.registry, err = readRegistry(s, p.id); p.Mirror {
		return &mirrorSource{fileSource: x, begun: err == nil && len(x.registry.current) > 0}, err
	}
	return x, err
}

// unfinished matches the parts of a path by which writers mark a file that they will rename.
var unfinished = regexp.MustCompile(`/\.|/_temporary/|\.(tmp|part|partial|crdownload)$`)

// list omits the paths that have more such marks than the pattern.
func (x *fileSource) list() ([]string, map[string]files.Version, error) {
	pattern, hidden := x.Files, func(string) bool { return false }
	if files.IsFolder(pattern) {
		pattern, hidden = files.FolderPattern(pattern)
	} else if strings.HasSuffix(pattern, "/") {
		pattern += "*"
	}
	marks := func(path string) int { return len(unfinished.FindAllStringIndex("/"+path, -1)) }
	paths, versions, err := files.Versioned(x.spec.Store).ListVersions(pattern)
	return slices.DeleteFunc(paths, func(path string) bool { return marks(path) > marks(pattern) || hidden(path) }), versions, err
}

func (x *fileSource) wait(ctx context.Context, _ int) (bool, error) {
	if len(x.queue) > 0 || !x.poll.due(ctx, x.Schedule) {
		return len(x.queue) > 0, nil
	}
	paths, versions, err := x.list()
	if err != nil {
		return false, err
	}
	x.scan(paths, versions)
	return true, nil
}

// maxUnsettled is how long a transaction goes on for rows that refer to later ones.
const maxUnsettled = time.Minute

func (x *fileSource) load(s ext.Session, l *load.Loader, limit int, more func() bool) (p progress, err error) {
	p = progress{lag: x.waiting + int64(len(x.queue)), lagUnit: "files", failing: x.failing}
	if x.spec.Store, err = s.Files(x.ctx); err != nil { // with the privileges of now
		return p, err
	}
	if len(x.queue) == 0 {
		return p, x.saveFiles(s, nil)
	}
	if p.name = files.Redacted(x.queue[0].path); x.open == nil {
		if err := x.openNext(s, l); err != nil {
			return p, err
		}
	}
	f := x.open
	unsettled := func() bool { return l.Unsettled() && x.poll.host.Now().Sub(l.Started) < maxUnsettled }
	for going := true; going && err == nil; going = (more() || unsettled()) && !f.ended {
		f.ended, err = f.Load(l, limit)
	}
	if err == nil {
		err = l.Settle()
	}
	if err == nil {
		err = f.updateDigest()
	}
	if files.Scheme(f.entry.path) == "" { // it may have been truncated meanwhile
		err = cmp.Or(f.entry.version.verify(f.raw), err)
	}
	if err != nil {
		return p, err
	}
	f.entry.Position, f.entry.done, f.entry.loadedAt = f.Position, f.ended && !f.partial && !f.Held, x.poll.host.Now()
	f.entry.Ledger.Add(l.Ledger)
	if p.position = p.name; f.entry.done {
		p.lag--
	}
	return p, x.saveFiles(s, f)
}

// errFileChanged rolls a transaction back without being reported. The next scan finds out what has become of the file.
var errFileChanged = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the file was replaced while it was read")

// openNext opens the first file of the queue as the scan has seen it, whatever was appended since.
func (x *fileSource) openNext(s ext.Session, l *load.Loader) (err error) {
	w, f, spec := x.queue[0], &openFile{}, x.spec
	if f.raw, err = w.reopen(spec.Store); err != nil {
		return err
	}
	x.open, f.entry = f, x.registry.entryAt(w.path)
	defer func() { err = cmp.Or(w.checkTruncation(f.raw), err) }()
	view := *f.raw
	f.digester = &digester{ReaderAt: view.ReaderAt, digest: f.entry.Digest}
	view.ReaderAt, view.Size = f.digester, w.version.Size
	spec.Width, spec.Spelling.Earlier = &x.registry.width, x.registry.settled
	spec.Name, spec.Store, spec.From = w.path, load.Opened{File: view}, f.entry.Position
	if spec.Format, err = spec.ResolveFormat(); err != nil {
		return err
	}
	if err := x.refuseCopy(w, f.digester, spec.Format); err != nil {
		return err
	}
	if spec.From.Growing = !w.finished(f.raw, x.poll.host.Now()); spec.From.Growing {
		if view.Size, err = wholeRecords(&view, spec.Format); err != nil {
			return err
		}
		view.Size = max(view.Size, f.entry.version.Size)
	}
	spec.Store, f.partial = load.Opened{File: view}, view.Size < w.version.Size
	if err := cmp.Or(f.entry.checkLastLine(&view, spec.Format), f.entry.describe(&view, w)); err != nil {
		return err
	}
	if spec.Earlier, err = x.batchTypes(s); err != nil {
		return err
	}
	if f.File, err = l.OpenFile(x.ctx, spec); err == nil {
		f.entry.Samples, f.entry.Marks = sampleLines(&view, f.Position), markLines(&view, f.Position)
	}
	return err
}

// saveFiles stores what scans have changed, and the progress of an open file unless that is nil.
func (x *fileSource) saveFiles(s ext.Session, f *openFile) error {
	if f == nil && len(x.registry.changed) == 0 {
		return nil
	}
	// Replay and drop lock the pipeline before its files, too.
	if _, err := s.System("SELECT FROM datapunk_pipeline.pipelines WHERE id = $1 FOR NO KEY UPDATE", x.id); err != nil {
		return err
	}
	if f == nil {
		return x.registry.save(s, nil)
	}
	if err := x.saveBatchTypes(s, f.Types); err != nil {
		return err
	}
	return x.registry.save(s, &f.entry)
}

func (x *fileSource) finish(_ context.Context, p progress, err error) error {
	if err == nil && x.open != nil {
		if x.registry.committed(&x.open.entry); x.loaded != nil && x.open.entry.done && !x.open.entry.Grown {
			x.loaded[x.open.entry.version] = x.registry.current[x.open.entry.path]
		}
	} else if err == nil {
		x.registry.committed(nil)
	}
	if p.name == "" {
		return err
	}
	w, now := x.queue[0], x.poll.host.Now()
	if errors.Is(err, errFileChanged) {
		x.close()
		x.queue, x.waiting = x.queue[1:], x.waiting+1
		return nil
	}
	if w.failed = err != nil; w.failed {
		x.failing, x.waiting = true, x.waiting+1
		w.postpone(now, ext.MaxBackOff)
	} else if w.held = x.open.ended && !x.open.entry.done; w.held {
		x.waiting++
	}
	if w.failed || x.open.ended {
		x.close()
		x.queue = x.queue[1:]
	}
	if x.Stop || err != nil && !aboutFile(pgerr.Of(err)) {
		return err
	}
	return nil
}

// aboutFile reports whether an error concerns one file, and certainly rolled the transaction back.
func aboutFile(e *pgerr.Error) bool {
	return e.Severity != "FATAL" && e.Code != pgerr.IoError && !slices.Contains([]pgerr.Code{"08", "40", "57"}, e.Code[:2]) && e.Code != pgerr.DiskFull
}

func (x *fileSource) close() {
	if f := x.open; f != nil {
		if x.open = nil; f.File != nil {
			f.Close()
		}
		f.raw.Close()
	}
}
