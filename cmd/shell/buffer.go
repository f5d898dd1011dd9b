package shell

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// takeBuffer returns the unfinished statement, or else the previous one.
func (s *Shell) takeBuffer() string {
	if t := s.input.take(); t.pending() {
		s.previous = t.sql()
	}
	return s.previous
}

func (s *Shell) printBuffer(call) error {
	_, err := fmt.Fprintln(s.stdout, cmp.Or(s.input.sql(), s.previous, "Query buffer is empty."))
	return err
}

func (s *Shell) resetBuffer(call) error {
	if s.input.take(); s.interactive {
		s.confirm("Query buffer reset (cleared).")
	}
	return nil
}

func (s *Shell) runBuffer(c call) (err error) {
	t := s.input.take()
	defer func(y style, out *output) { s.style, s.out = y, out }(s.style, s.out)
	if c.name == "gx" {
		s.style.expanded = "on"
	}
	if strings.HasPrefix(c.arg(0), "(") {
		return errors.New(`\g takes no print options: use \pset`)
	} else if len(c.args) > 0 {
		if s.out, err = s.openOutput(c.args[0]); err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, s.out.close()) }()
	}
	if t.pending() {
		return s.runStatement(t)
	}
	return s.send(s.previous)
}

func (s *Shell) bufferResult() (*table, error) {
	t, sql := &table{}, s.takeBuffer()
	return t, s.observe(sql, func() error { return s.exec(sql, t) })
}

func (s *Shell) storeResult(c call) error {
	t, err := s.bufferResult()
	if err != nil {
		return err
	} else if len(t.rows) != 1 {
		return fmt.Errorf(`\gset needs one row, but the statement returned %d`, len(t.rows))
	}
	for i, value := range t.rows[0] {
		if name := c.arg(0) + t.columns[i].name; controlVariables[name] != nil {
			return fmt.Errorf(`\gset cannot set %s`, name)
		} else if value.null {
			delete(s.variables, name)
		} else if err := s.setVariable(name, value.text); err != nil {
			return err
		}
	}
	return nil
}

func (s *Shell) runResult(call) error {
	t, err := s.bufferResult()
	for _, value := range slices.Concat(t.rows...) {
		if err == nil && !value.null {
			err = s.settle(s.send(value.text))
		}
	}
	return err
}

func watchArguments(args []string) (interval time.Duration, count int, err error) {
	interval = 2 * time.Second
	for _, arg := range args {
		switch name, value, _ := strings.Cut(arg, "="); name {
		case "c", "count":
			count, err = strconv.Atoi(value)
		case "i", "interval":
			interval, err = time.ParseDuration(value + "s")
		default:
			interval, err = time.ParseDuration(arg + "s")
		}
		if err != nil || interval < 0 || count < 0 {
			return 0, 0, fmt.Errorf(`\watch takes seconds and c=COUNT, not %q`, arg)
		}
	}
	return interval, count, nil
}

func (s *Shell) watch(c call) error {
	sql := s.takeBuffer()
	interval, count, err := watchArguments(c.args)
	if err != nil || sql == "" {
		return cmp.Or(err, errors.New(`\watch needs a statement`))
	}
	defer func(y style) { s.style = y }(s.style)
	for n := 1; ; n++ {
		s.style.pager, s.style.title = "off", fmt.Sprintf("%s (every %gs)\n", time.Now().Format(time.ANSIC), interval.Seconds())
		if err := s.send(sql); err != nil || n == count || !s.sleep(interval) {
			return err
		}
	}
}

// edit treats the edited text as typed input. If it is not saved, nothing runs.
func (s *Shell) edit(c call) error {
	path := expandHome(c.arg(0))
	if path == "" {
		file, err := os.CreateTemp("", "datapunk-*.sql")
		if err != nil {
			return err
		}
		path = file.Name()
		defer os.Remove(path)
		_, err = fmt.Fprintln(file, cmp.Or(s.input.sql(), s.previous))
		past := time.Now().Add(-time.Minute) // so that a quick save changes the time
		if err := cmp.Or(err, file.Close(), os.Chtimes(path, past, past)); err != nil {
			return err
		}
	}
	before := modificationTime(path)
	editor := systemCommand("exec "+cmp.Or(os.Getenv("PSQL_EDITOR"), os.Getenv("EDITOR"), os.Getenv("VISUAL"), "vi")+` "$1"`, path)
	editor.Stdin = os.Stdin
	if err := editor.Run(); err != nil {
		return fmt.Errorf("the editor failed: %w", err)
	} else if modificationTime(path).Equal(before) {
		return nil
	}
	text, err := os.ReadFile(path)
	if err == nil {
		s.input.take()
		s.input.enqueue(string(bytes.TrimSuffix(text, []byte("\n"))))
	}
	return err
}

// modificationTime is zero for a missing file.
func modificationTime(path string) time.Time {
	if info, err := os.Stat(path); err == nil {
		return info.ModTime()
	}
	return time.Time{}
}

// enqueue makes a text the next lines to be read.
func (in *source) enqueue(text string) {
	in.queued = append(slices.Collect(strings.Lines(text+"\n")), in.queued...)
}
