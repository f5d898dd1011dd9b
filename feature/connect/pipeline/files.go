package pipeline

import (
	"context"
	"hash/crc32"
	"io"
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

const (
	// settleTime is how long a file's size has to stay the same before it is read.
	settleTime = 250 * time.Millisecond
	// maxRecheck is how rarely a loaded file is checked for changes. The interval grows up to this.
	maxRecheck = 5 * time.Minute
	// maxChecks is the number of loaded files that one poll checks.
	maxChecks = 1000
)

// fileSource loads the files of a pattern in the order of their names. An error in one file does not hold up the others.
type fileSource struct {
	*pipeline
	ctx   context.Context
	spec  load.FileSpec
	poll  poll
	known map[string]*fileState

	queue   []*fileState // to be loaded
	waiting int64        // files that are settling or failing
	failing bool
	gone    []string   // paths that are no longer listed
	open    *load.File // of queue[0], or nil
	done    bool       // the transaction has reached the end of the open file
}

// fileVersion identifies the content of a file by its size and a checksum of its first and last bytes.
type fileVersion struct{ size, fingerprint int64 }

// fileState is a row of datapunk_pipeline.files, and when to look at the file again.
type fileState struct {
	path string
	fileVersion
	line int64
	done bool

	seen    fileVersion
	next    time.Time
	backoff time.Duration
	failed  bool
}

func openFiles(ctx context.Context, s ext.Session, p *pipeline) (_ source, err error) {
	x := &fileSource{pipeline: p, ctx: ctx, poll: poll{host: s.Host()}, known: map[string]*fileState{}}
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
		_, err := x.list()
		return nil, err
	}
	rows, err := s.System("SELECT path, size, fingerprint, line, done FROM datapunk_pipeline.files WHERE pipeline = $1", p.id)
	for _, r := range rows {
		v := fileVersion{r.Int(1), r.Int(2)}
		x.known[r.Text(0)] = &fileState{path: r.Text(0), fileVersion: v, line: r.Int(3), done: r.Bool(4), seen: v}
	}
	return x, err
}

// unfinished matches the parts of a path by which writers mark a file that they will rename.
var unfinished = regexp.MustCompile(`/\.|/_temporary/|\.(tmp|part|partial|crdownload)$`)

// list omits the paths that have more such marks than the pattern.
func (x *fileSource) list() ([]string, error) {
	pattern := x.Files
	if strings.HasSuffix(pattern, "/") {
		pattern += "*"
	}
	marks := func(path string) int { return len(unfinished.FindAllStringIndex("/"+path, -1)) }
	paths, err := x.spec.Store.List(pattern)
	return slices.DeleteFunc(paths, func(path string) bool { return marks(path) > marks(pattern) }), err
}

func (x *fileSource) wait(ctx context.Context, _ int) (bool, error) {
	if len(x.queue) > 0 || !x.poll.due(ctx, x.Schedule) {
		return len(x.queue) > 0, nil
	}
	paths, err := x.list()
	if err != nil {
		return false, err
	}
	x.waiting, x.failing = 0, false
	listed, rechecks := map[string]bool{}, 0
	for _, path := range paths {
		f := x.known[path]
		if listed[path] = true; f == nil {
			f = &fileState{path: path}
			x.known[path] = f
		}
		if !x.poll.host.Now().Before(f.next) && (!f.done || rechecks < maxChecks) {
			if x.examine(f); f.done {
				rechecks++
			}
		} else if f.failed {
			x.waiting++
		}
		x.failing = x.failing || f.failed
	}
	for path, f := range x.known {
		if !listed[path] && !x.poll.host.Now().Before(f.next) {
			x.gone = append(x.gone, path)
			x.postpone(f, maxRecheck)
		}
	}
	return true, nil
}

// examine queues a file that has new content and has stopped growing.
func (x *fileSource) examine(f *fileState) {
	var now fileVersion
	file, err := x.spec.Store.Open(f.path)
	if err == nil {
		now, _, err = versionOf(file, file.Size)
		file.Close()
	}
	switch {
	case err == nil && now != f.seen:
		f.seen, f.backoff, f.next = now, 0, x.poll.host.Now().Add(settleTime)
		x.poll.next = f.next
		x.waiting++
	case err == nil && now == f.fileVersion && (f.done || now.size == 0):
		f.failed = false
		x.postpone(f, maxRecheck)
	default: // load reports the error
		x.queue = append(x.queue, f)
	}
}

func (x *fileSource) postpone(f *fileState, longest time.Duration) {
	f.backoff = min(f.backoff*3/2+settleTime, longest)
	f.next = x.poll.host.Now().Add(f.backoff)
}

// versionOf returns the version that a file had at an earlier size, and whether a line ended there.
func versionOf(f *format.File, size int64) (v fileVersion, lineEnd bool, err error) {
	const sample = 64 << 10
	sum, buffer := crc32.NewIEEE(), make([]byte, min(size, sample))
	for _, offset := range slices.Compact([]int64{0, size - int64(len(buffer))}) {
		if _, err := io.ReadFull(io.NewSectionReader(f, offset, sample), buffer); err != nil {
			return v, false, err
		}
		sum.Write(buffer)
	}
	return fileVersion{size, int64(sum.Sum32())}, size == 0 || buffer[len(buffer)-1] == '\n', nil
}

// pinned is a store whose one file is read at a version, whatever is appended meanwhile.
type pinned struct {
	files.Store
	file *fileState
}

func (p pinned) Open(name string) (*format.File, error) {
	file, err := p.Store.Open(name)
	if err != nil {
		return nil, err
	}
	if err := p.check(file); err != nil {
		file.Close()
		return nil, err
	}
	file.ReaderAt, file.Size = io.NewSectionReader(file.ReaderAt, 0, p.file.seen.size), p.file.seen.size
	return file, nil
}

// check verifies that a file still begins with what was loaded of it, and with what was seen.
func (p pinned) check(file *format.File) error {
	for _, old := range []fileVersion{p.file.fileVersion, p.file.seen} {
		now, lineEnd, err := versionOf(file, min(old.size, file.Size))
		if err != nil {
			return err
		}
		if now != old || old != p.file.seen && !lineEnd {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "file \"%s\" has changed since it was read", file.Name).
				WithDetail("Only whole lines may be appended to a file.").WithHint("Call datapunk.replay_pipeline with its path to load all of it again.")
		}
	}
	return nil
}

func (x *fileSource) load(s ext.Session, l *load.Loader, limit int, more func() bool) (p progress, err error) {
	p = progress{lag: x.waiting + int64(len(x.queue)), lagUnit: "files", failing: x.failing}
	if x.spec.Store, err = s.Files(x.ctx); err != nil { // with the privileges of now
		return p, err
	}
	if len(x.queue) == 0 {
		return p, x.expire(s)
	}
	f := x.queue[0]
	if p.name = files.Redacted(f.path); x.open == nil {
		spec := x.spec
		spec.Name, spec.Store = f.path, pinned{spec.Store, f}
		if x.open, err = l.OpenFile(x.ctx, spec); err != nil {
			return p, err
		}
		x.open.Line = f.line
	}
	for going := true; going; going = more() && !x.done {
		if x.done, err = x.open.Load(l, limit); err != nil {
			return p, err
		}
	}
	if p.position = p.name; x.done {
		p.lag--
	}
	_, err = s.System(`INSERT INTO datapunk_pipeline.files VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT ON CONSTRAINT files_pkey
		DO UPDATE SET size = $3, fingerprint = $4, line = $5, done = $6, loaded_at = now()`, x.id, f.path, f.seen.size, f.seen.fingerprint, x.open.Line, x.done)
	return p, err
}

// expire forgets the files that are gone and were loaded long ago.
func (x *fileSource) expire(s ext.Session) error {
	gone := x.gone
	x.gone = nil
	for _, path := range gone {
		rows, err := s.System(`DELETE FROM datapunk_pipeline.files WHERE pipeline = $1 AND path = $2 AND loaded_at < now() - interval '64 days'
			RETURNING 1`, x.id, load.Printable(path))
		if err != nil {
			return err
		}
		if f := x.known[path]; f != nil && (rows != nil || f.size == 0) {
			delete(x.known, path)
		}
	}
	return nil
}

func (x *fileSource) finish(_ context.Context, p progress, err error) error {
	if p.name == "" {
		return err
	}
	f := x.queue[0]
	if f.failed = err != nil; f.failed {
		x.failing, x.waiting = true, x.waiting+1
		x.postpone(f, ext.MaxBackOff)
	} else {
		f.fileVersion, f.line, f.done = f.seen, x.open.Line, x.done
	}
	if f.failed || x.done {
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
	if x.open != nil {
		x.open.Close()
		x.open = nil
	}
}
