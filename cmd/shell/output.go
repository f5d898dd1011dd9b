package shell

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/term"
)

// output is a standard stream, a file or a program. On a terminal it escapes control characters, so that data cannot command it.
type output struct {
	to       io.Writer
	terminal bool
	close    func() error
	paging   time.Duration // spent waiting for pagers
}

func newOutput(file *os.File) *output {
	return &output{to: file, terminal: term.IsTerminal(int(file.Fd())), close: func() error { return nil }}
}

func (o *output) Write(p []byte) (int, error) {
	if !o.terminal {
		return o.to.Write(p)
	}
	_, err := io.WriteString(o.to, escapeControls(string(p)))
	return len(p), err
}

func createFile(path string) (*output, error) {
	file, err := os.Create(expandHome(path))
	return &output{to: file, close: file.Close}, err
}

// systemCommand prepares a command line that the user wrote. args are its $1 and so on.
func systemCommand(line string, args ...string) *exec.Cmd {
	c := exec.Command("/bin/sh", append([]string{"-c", line, "sh"}, args...)...)
	c.Stdout, c.Stderr = os.Stdout, os.Stderr
	return c
}

func openPipe(program *exec.Cmd) (*output, error) {
	pipe, err := program.StdinPipe()
	if err != nil {
		return nil, err
	}
	return &output{to: pipe, close: func() error {
		pipe.Close()
		if err := program.Wait(); err != nil {
			return fmt.Errorf("%s: %w", strings.TrimSpace(program.Args[2]), err)
		}
		return nil
	}}, program.Start()
}

// openOutput opens a file or a |command. An empty name is standard output.
func (s *Shell) openOutput(name string) (*output, error) {
	if line, ok := strings.CutPrefix(name, "|"); ok {
		return openPipe(systemCommand(line))
	} else if name == "" {
		return s.stdout, nil
	}
	return createFile(name)
}

func (s *Shell) redirect(name string) error {
	next, err := s.openOutput(name)
	if err == nil {
		err, s.out = s.out.close(), next
	}
	return err
}

// pager holds output back until it is known whether it fits the screen, and starts a program if it does not.
type pager struct {
	screen        *output
	command       string
	columns, rows int
	held          []byte
	pipe          *output
}

func pagerCommand() string {
	for _, name := range []string{"DATAPUNK_PAGER", "PSQL_PAGER", "PAGER"} {
		if command, ok := os.LookupEnv(name); ok {
			return strings.TrimSpace(command)
		}
	}
	for _, name := range []string{"less", "more"} {
		if _, err := exec.LookPath(name); err == nil {
			return name
		}
	}
	return ""
}

// screenSize returns zeros unless results go to a terminal.
func (s *Shell) screenSize() (columns, rows int) {
	if s.out.terminal {
		columns, rows, _ = term.GetSize(int(os.Stdout.Fd()))
	}
	return columns, rows
}

// paged runs a function that writes results.
func (s *Shell) paged(write func(io.Writer) error) error {
	columns, rows := s.screenSize()
	if rows <= 0 || !s.stdin.terminal || s.style.pager == "off" || pagerCommand() == "" {
		return write(s.out)
	}
	if s.style.pager == "always" {
		rows = 2 // anything but a command tag
	}
	p := &pager{screen: s.out, command: pagerCommand(), columns: columns, rows: rows}
	return cmp.Or(write(p), p.finish())
}

func (p *pager) fits() bool {
	for line := range bytes.Lines(p.held) {
		if width(string(line)) > p.columns {
			return false
		}
	}
	return bytes.Count(p.held, []byte("\n")) < p.rows
}

func (p *pager) Write(data []byte) (int, error) {
	defer p.account(time.Now())
	if p.held = append(p.held, data...); p.pipe == nil {
		if p.fits() {
			return len(data), nil
		}
		program := systemCommand("trap : INT; " + p.command) // Ctrl-C must not end sh while the pager has the terminal
		program.Env = append([]string{"LESS=FSX"}, os.Environ()...)
		pipe, err := openPipe(program)
		if err != nil {
			return 0, err
		}
		p.pipe, pipe.terminal = pipe, true
	}
	_, _ = p.pipe.Write(p.held) // quitting the pager must not fail the statement
	p.held = p.held[:0]
	return len(data), nil
}

func (p *pager) finish() error {
	defer p.account(time.Now())
	if p.pipe != nil {
		return p.pipe.close()
	}
	_, err := p.screen.Write(p.held)
	return err
}

func (p *pager) account(start time.Time) { p.screen.paging += time.Since(start) }
