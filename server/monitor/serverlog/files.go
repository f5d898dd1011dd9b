package serverlog

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"datapunk/internal/durable"
)

// Files configures the log files of logging_collector.
type Files struct {
	Data      string        // the data directory, in which current_logfiles is written; may be ""
	Directory string        // relative to Data, unless it is absolute
	Name      string        // log_filename, with strftime's escapes
	Age       time.Duration // log_rotation_age, 0: never
	Size      int64         // log_rotation_size in bytes; 0 means no limit
	Truncate  bool          // log_truncate_on_rotation
	Mode      os.FileMode
}

// collector has the open log file of each destination. As in PostgreSQL, all are rotated at multiples of the rotation age and
// named after that time, and each is also rotated when it reaches the size limit.
type collector struct {
	Files
	open map[string]*logFile
	next time.Time // the next time-based rotation; zero means never
}

type logFile struct {
	*os.File
	name string // the path, starting with log_directory
	size int64
}

// collected lists the destinations that are written to files.
var collected = []string{"stderr", "csvlog", "jsonlog"}

// suffixes has the file name suffixes of the structured formats.
var suffixes = map[string]string{"csvlog": ".csv", "jsonlog": ".json"}

// write writes a line to a destination's file, or to instead if that cannot be opened.
func (f *collector) write(destination string, now time.Time, line []byte, instead io.Writer) {
	if !f.next.IsZero() && !now.Before(f.next) {
		for _, d := range collected {
			if f.open[d] != nil {
				f.begin(d, f.round(now), f.Truncate)
			}
		}
		f.schedule(now)
	}
	if l := f.open[destination]; l == nil || f.Size > 0 && l.size >= f.Size {
		f.begin(destination, now, false)
	}
	if l := f.open[destination]; l != nil {
		l.size += int64(len(line))
		instead = l
	}
	instead.Write(line)
}

// round returns the last multiple of the rotation age in local time.
func (f *collector) round(now time.Time) time.Time {
	_, offset := now.Zone()
	age := int64(f.Age / time.Second)
	return time.Unix(now.Unix()-(now.Unix()+int64(offset))%age, 0).In(now.Location())
}

func (f *collector) schedule(now time.Time) {
	if f.next = (time.Time{}); f.Age > 0 {
		f.next = f.round(now).Add(f.Age)
	}
}

// begin opens the file for a time. If that fails, the old file stays in use, and a later line tries again.
func (f *collector) begin(destination string, at time.Time, truncate bool) {
	name, old := filepath.Join(f.Directory, stamp(f.Name, at)), f.open[destination]
	if suffix := suffixes[destination]; suffix != "" {
		name = strings.TrimSuffix(name, ".log") + suffix
	}
	flags := os.O_WRONLY | os.O_CREATE | os.O_APPEND
	if truncate && name != old.name {
		flags |= os.O_TRUNC
	}
	path := name
	if !filepath.IsAbs(path) {
		path = filepath.Join(f.Data, name)
	}
	if err := durable.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return
	}
	file, err := os.OpenFile(path, flags, f.Mode|0o200)
	if err != nil {
		return
	}
	file.Chmod(f.Mode | 0o200) // whatever the umask is
	l := &logFile{File: file, name: name}
	if info, err := file.Stat(); err == nil {
		l.size = info.Size()
	}
	if f.open[destination] = l; old != nil {
		old.Close()
	}
	if old == nil || old.name != name {
		f.list()
	}
}

// rotate starts new files for the given destinations, and closes the others.
func (f *collector) rotate(destinations []string, now time.Time) {
	for _, d := range collected {
		if slices.Contains(destinations, d) {
			f.begin(d, now, false)
		} else if l := f.open[d]; l != nil {
			l.Close()
			delete(f.open, d)
		}
	}
	f.list()
	f.schedule(now)
}

// change applies new settings. It rotates only if the file names or the destinations change.
func (f *collector) change(to Files, destinations []string, now time.Time) {
	old := f.Files
	f.Files = to
	others := slices.ContainsFunc(collected, func(d string) bool { return slices.Contains(destinations, d) != (f.open[d] != nil) })
	if others || to.Directory != old.Directory || to.Name != old.Name {
		f.rotate(destinations, now)
	} else if to.Age != old.Age {
		f.schedule(now)
	}
}

// Current is the file in the data directory that lists the current log files.
const Current = "current_logfiles"

// list writes the file Current.
func (f *collector) list() {
	if f.Data == "" {
		return
	}
	var text []byte
	for _, d := range collected {
		if l := f.open[d]; l != nil {
			text = fmt.Appendf(text, "%s %s\n", d, l.name)
		}
	}
	_ = durable.WriteFile(filepath.Join(f.Data, Current), text, 0o600) // the log works without it
}

func (f *collector) close() {
	for _, file := range f.open {
		file.Close()
	}
	clear(f.open)
}

// stamp fills in the escapes of strftime that a file name may have.
func stamp(name string, t time.Time) string {
	var b strings.Builder
	for i := 0; i < len(name); i++ {
		if name[i] != '%' || i+1 == len(name) {
			b.WriteByte(name[i])
			continue
		}
		i++
		layouts := map[byte]string{'Y': "2006", 'y': "06", 'm': "01", 'd': "02", 'H': "15", 'I': "03", 'M': "04", 'S': "05", 'a': "Mon", 'A': "Monday",
			'b': "Jan", 'B': "January", 'p': "PM", 'Z': "MST", 'z': "-0700", 'j': "002", 'F': "2006-01-02", 'T': "15:04:05"}
		switch layout := layouts[name[i]]; {
		case layout != "":
			b.WriteString(t.Format(layout))
		case name[i] == 's':
			fmt.Fprint(&b, t.Unix())
		case name[i] == 'w':
			fmt.Fprint(&b, int(t.Weekday()))
		default:
			b.WriteByte(name[i])
		}
	}
	return b.String()
}
