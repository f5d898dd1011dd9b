package pipeline

import (
	"cmp"
	"io"
	"slices"
	"time"
	"unicode/utf8"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
)

const (
	// settleTime is how long a new file has to stay the same before it is read. A text file is read after quietTime even if it never does.
	settleTime = 250 * time.Millisecond
	// maxRecheck is how rarely a loaded file is checked for changes. The interval grows up to this, or for a local file that has grown
	// up to maxLogRecheck.
	maxRecheck, maxLogRecheck = 5 * time.Minute, 5 * time.Second
	// maxChecks is the number of loaded files that one scan checks.
	maxChecks = 1000
)

// watch is what was last seen at a path, and when to look again.
type watch struct {
	path     string
	identity string
	version  fingerprint
	modified time.Time
	etag     string
	remote   files.Version
	digest   digest // of as many bytes as it was last compared by
	packed   bool
	err      error
	// continues is the path's entry if the file begins with that entry's bytes.
	continues *entry
	// Of a log: the time from which on its rotations count, and the file that it had when it was first seen.
	since         time.Time
	firstIdentity string

	appeared, changed time.Time
	grown             bool  // since a part of it was loaded
	held              bool  // this version is loaded but for an incomplete last record
	growing           bool  // it was longer at the last read than when it was observed
	overlaps          *bool // see scan.overlaps
	vanished          bool  // before it was first opened
	failed            bool
	next              time.Time
	nextCheck         time.Time // see confirmContent
	postponed         int       // since the last change
}

func (w *watch) postpone(now time.Time, longest time.Duration) {
	w.next = now.Add(retry.Policy{First: settleTime, Max: longest}.Limit(w.postponed))
	w.postponed++
}

func (w *watch) missing() bool { return pgerr.Is(w.err, pgerr.UndefinedFile) }

// reopen opens the file that was observed, which may have grown since. It returns errFileChanged if the path no longer has it.
func (w *watch) reopen(store files.Store) (*format.File, error) {
	if w.err != nil {
		return nil, w.err
	}
	f, err := store.Open(w.path)
	if pgerr.Is(err, pgerr.UndefinedFile) {
		return nil, errFileChanged
	} else if err != nil {
		return nil, err
	}
	if identityOf(f) != w.identity {
		err = errFileChanged
	} else if files.Scheme(w.path) != "s3" || f.ETag == "" || f.ETag != w.etag {
		err = w.version.verify(f)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// checkTruncation returns errFileChanged if a local file has lost the observed content while it was open.
func (w *watch) checkTruncation(f *format.File) error {
	if files.Scheme(w.path) != "" {
		return nil
	}
	return w.version.verify(f)
}

// scan is one poll. It finds out which files the paths have now, and queues those with unread content.
type scan struct {
	*fileSource
	now       time.Time
	listed    map[string]bool
	versions  map[string]files.Version // as listed
	seen      map[string]*watch
	strangers []*watch            // whose files are not simply those of their paths' entries
	rotations map[string][]string // the files of the folders that were searched, by logOf

	logs        map[string]*watch    // those that may have unread rotations
	lastRotated map[string]time.Time // by log: when the latest of its followed rotations was modified
}

func (x *fileSource) scan(paths []string, versions map[string]files.Version) {
	c := &scan{fileSource: x, now: x.poll.host.Now(), listed: map[string]bool{}, seen: map[string]*watch{}, rotations: map[string][]string{},
		logs: map[string]*watch{}, lastRotated: map[string]time.Time{}, versions: versions}
	for _, path := range paths {
		c.listed[path] = true
	}
	rechecks := 0
	for _, path := range append(paths, c.checkUnlisted()...) {
		w, e := x.watches[path], x.registry.current[path]
		listed := versions[path]
		if w != nil && c.now.Before(w.next) && (listed == files.Version{} || listed == w.remote) {
			continue
		}
		if e != nil && e.done && !e.loadedAs(listed) {
			if rechecks++; rechecks > maxChecks {
				continue
			}
		}
		c.look(path)
	}
	undecided := c.recognize()
	x.waiting, x.failing = 0, false
	for path, w := range x.watches {
		c.schedule(w, undecided[w], c.seen[path] != nil)
	}
	c.sortQueue()
}

// checkUnlisted handles the entries whose paths the pattern does not have, and returns those that are followed nevertheless.
func (c *scan) checkUnlisted() (followed []string) {
	g := c.registry
	for len(g.replaced) > maxReplaced || len(g.replaced) > 0 && c.now.Sub(g.replaced[0].loadedAt) > retention {
		g.forget(g.replaced[0])
	}
	for path, e := range g.current {
		switch {
		case c.listed[path]:
		case c.now.Sub(e.loadedAt) > retention:
			g.forget(e)
		case e.Followed:
			if followed = append(followed, path); e.Modified.After(c.lastRotated[logOf(path)]) {
				c.lastRotated[logOf(path)] = e.Modified
			}
		case e.Gone.IsZero() && files.Scheme(path) == "s3":
			e.Gone, g.changed[e] = c.now, true
		case c.watches[path] != nil: // it has just gone
			c.lookAround(path)
		}
	}
	return followed
}

// read calls fn with a file as it was observed, so that all of a scan's decisions are about the same content. It keeps an error for the
// load to report.
func (c *scan) read(w *watch, fn func(*format.File) error) {
	var f *format.File
	if f, w.err = w.reopen(c.spec.Store); w.err == nil {
		defer f.Close()
		view := *f
		view.Size, w.growing = w.version.Size, f.Size > w.version.Size
		err := fn(&view)
		w.err = cmp.Or(w.checkTruncation(f), err)
	}
}

// look observes a path, once in a scan.
func (c *scan) look(path string) *watch {
	if w := c.seen[path]; w != nil {
		return w
	}
	w, e := cmp.Or(c.watches[path], &watch{path: path}), c.registry.current[path]
	continued := w.continues != nil
	c.watches[path], c.seen[path], w.continues = w, w, nil
	w.err = c.observe(w, e)
	if continued && w.continues == nil {
		w.appeared = c.now
	}
	if w.err == nil && (w.continues == nil || e.Identity != w.identity || e.Head.Size == 0 && e.Last > 0) {
		c.strangers = append(c.strangers, w)
		c.lookForUnread(w, e)
	}
	if e != nil && (w.missing() || w.err == nil && (w.continues == nil || e.Identity != "" && e.Identity != w.identity)) {
		c.lookAround(path)
	}
	return w
}

func (c *scan) observe(w *watch, e *entry) error {
	f, err := c.openChanged(w, e)
	if f == nil {
		return err
	}
	defer f.Close()
	if !utf8.ValidString(w.path) {
		return f.Errorf(pgerr.CharacterNotInRepertoire, "its name is not valid UTF-8")
	}
	version, err := fingerprintOf(rawBytes(f), f.Size)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errFileChanged
	} else if err != nil {
		return err
	}
	if identity := identityOf(f); identity != w.identity || version != w.version || w.changed.IsZero() {
		if identity != w.identity || version.Size <= w.version.Size || w.version.Size == 0 {
			w.appeared, w.grown = c.now, false
		}
		w.identity, w.version, w.packed, w.changed, w.held, w.postponed, w.next = identity, version, f.Packed(), c.now, false, 0, c.now
		w.overlaps, w.digest = nil, digest{}
	}
	if w.etag != f.ETag || f.ETag == "" && (f.Modified.IsZero() || !f.Modified.Equal(w.modified)) {
		w.digest = digest{}
	}
	if w.modified, w.etag = f.Modified, f.ETag; e == nil {
		return nil
	}
	if e.version != version {
		if err := e.version.verify(f); err == errFileChanged {
			return nil
		} else if err != nil {
			return err
		}
	}
	if same, err := c.confirmContent(f, w, e); !same {
		return err
	} else if e.version == version {
		c.recordVersion(f, w, e)
	}
	w.continues, w.grown = e, e.Grown || version.Size > e.version.Size && !w.modified.Equal(e.Modified)
	return nil
}

// settled reports whether a file may be read. Only text can be while it is written.
func (c *scan) settled(w *watch) bool {
	if c.now.Sub(w.changed) >= settleTime {
		return true
	}
	if !w.packed && (w.continues != nil || c.now.Sub(w.appeared) >= quietTime) {
		spec := c.spec
		if spec.Name = w.path; w.continues != nil {
			spec.From = w.continues.Position
		}
		name, _ := spec.ResolveFormat() // the load reports an error
		return name == "csv" || name == "json"
	}
	return false
}

// schedule queues a file, or decides when to look at it again.
func (c *scan) schedule(w *watch, undecided, seen bool) {
	e := c.registry.current[w.path]
	if e != nil && e.Followed && w.missing() {
		e.Followed, c.registry.changed[e] = false, true
	}
	// A path that has vanished since it was listed is no error, unless it is listed again.
	if !c.listed[w.path] && (e == nil || !e.Followed) || w.missing() && !w.changed.IsZero() {
		delete(c.watches, w.path)
		return
	}
	switch {
	case !seen:
		if w.failed {
			c.waiting++
		}
	case w.missing() && !w.vanished && w.path != c.Files:
		w.vanished = true
	case w.err != nil:
		c.queue = append(c.queue, w)
	case !undecided && (e == nil && w.version.Size == 0 || e != nil && e.done && e.version == w.version):
		if w.failed = false; w.identity != "" && (w.grown || e == nil) {
			w.postpone(c.now, maxLogRecheck)
		} else {
			w.postpone(c.now, maxRecheck)
		}
	case undecided || !c.settled(w):
		if c.waiting++; c.poll.next.After(c.now.Add(settleTime)) {
			c.poll.next = c.now.Add(settleTime)
		}
	case w.held && !c.hasFinished(w):
		c.waiting++
	default:
		c.queue = append(c.queue, w)
	}
	c.failing = c.failing || w.failed
}

func (c *scan) hasFinished(w *watch) (finished bool) {
	c.read(w, func(f *format.File) error {
		finished = w.finished(f, c.now)
		return nil
	})
	return finished
}

// sortQueue orders files by name, but the rotations of a log by age and before the log itself.
func (c *scan) sortQueue() {
	logs := map[*watch]string{}
	for _, w := range c.queue {
		if logs[w] = w.path; c.listed[logOf(w.path)] && files.Scheme(w.path) == "" {
			logs[w] = logOf(w.path)
		}
	}
	slices.SortFunc(c.queue, func(a, b *watch) int {
		return cmp.Or(cmp.Compare(logs[a], logs[b]), a.modified.Compare(b.modified), len(b.path)-len(a.path), cmp.Compare(b.path, a.path))
	})
}
