package copyio

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
)

// Program is a shell command on the server that COPY ... PROGRAM reads from or writes to.
type Program struct {
	text     string
	cmd      *exec.Cmd
	ended    func() error // returns why the statement was cancelled, or nil
	from     io.ReadCloser
	to       io.WriteCloser
	out      *bufio.Writer // buffers the writes to the field to
	buffer   []byte
	finished bool
}

// Start starts a command in a directory ("" for the current one). It is killed when ctx ends.
func Start(ctx context.Context, text, dir string, reads bool) (*Program, error) {
	p := &Program{text: text, cmd: exec.CommandContext(ctx, "/bin/sh", "-c", text), ended: func() error { return context.Cause(ctx) }}
	p.cmd.Dir, p.cmd.Stderr = dir, os.Stderr
	platform.OwnGroup(p.cmd)
	p.cmd.Cancel = p.kill
	var err error
	if reads {
		p.buffer = make([]byte, 64<<10)
		p.from, err = p.cmd.StdoutPipe()
	} else if p.to, err = p.cmd.StdinPipe(); err == nil {
		p.out = bufio.NewWriterSize(p.to, 64<<10)
	}
	if err == nil {
		err = p.cmd.Start()
	}
	if err != nil {
		code, why := oserr.Describe(err)
		return nil, pgerr.Newf(code, "could not execute command \"%s\": %s", text, why)
	}
	return p, nil
}

// kill kills the shell's process group.
func (p *Program) kill() error { return platform.SignalGroup(p.cmd, syscall.SIGKILL) }

// Next returns the next chunk, which is valid until the next call.
func (p *Program) Next() ([]byte, error) {
	n, err := p.from.Read(p.buffer)
	if n > 0 {
		return p.buffer[:n], nil
	}
	return nil, err
}

// Interrupt ends a Next that waits for the program.
func (p *Program) Interrupt(now bool) {
	if now {
		p.from.Close()
	}
}

// CopyData writes a chunk.
func (p *Program) CopyData(data []byte) error {
	_, err := p.out.Write(data)
	return p.writeError(err)
}

// CopyDone closes the program's input and waits for it to exit.
func (p *Program) CopyDone() error {
	if err := p.writeError(p.out.Flush()); err != nil {
		return err
	}
	return p.Finish()
}

// writeError converts a failed write to the program into the error of the COPY.
func (p *Program) writeError(err error) error {
	if err == nil {
		return nil
	}
	if failed := p.Finish(); failed != nil {
		return failed
	}
	_, why := oserr.Describe(err)
	return pgerr.Newf(pgerr.InternalError, "could not write to COPY program: %s", why)
}

// Finish waits for the program to exit, and returns an error if it has failed.
func (p *Program) Finish() error {
	if p.finished {
		return nil
	}
	p.finished = true
	if p.to != nil {
		_ = p.to.Close()
	}
	var exit *exec.ExitError
	if err := p.cmd.Wait(); err == nil {
		return nil
	} else if ended := p.ended(); ended != nil {
		return ended
	} else if !errors.As(err, &exit) {
		return pgerr.Newf(pgerr.InternalError, "could not close pipe to external command: %s", err)
	}
	e := pgerr.Newf(pgerr.ExternalRoutineException, "program \"%s\" failed", p.text)
	switch status := exit.Sys().(syscall.WaitStatus); {
	case status.Signaled():
		name := status.Signal().String()
		return e.WithDetail("%s", fmt.Sprintf("child process was terminated by signal %d: %s", status.Signal(), strings.ToUpper(name[:1])+name[1:]))
	case status.ExitStatus() == 126:
		return e.WithDetail("command not executable")
	case status.ExitStatus() == 127:
		return e.WithDetail("command not found")
	default:
		return e.WithDetail("child process exited with exit code %d", status.ExitStatus())
	}
}

// Close kills the program unless Finish has been called.
func (p *Program) Close() {
	if !p.finished {
		_ = p.kill()
		_ = p.Finish()
	}
}
