package fileio

import (
	"context"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"datapunk/feature/connect/clientcopy"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/remote"
	"datapunk/internal/s3"
)

// store has the client's files, URLs and standard input. All passes over a URL or a pipe read the same copy.
type store struct {
	remote.Store
	s3Endpoint string
	kept       map[string]*format.File
}

func (s *store) flags(flags *flag.FlagSet) {
	flags.StringVar(&s.s3Endpoint, "s3-endpoint", "", "the `URL` of the service for s3://; the keys are AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
}

func (s *store) start(ctx context.Context) {
	interrupt := func() error { return clientcopy.Interrupted(ctx) }
	client := &http.Client{Timeout: time.Minute}
	s.Interrupt, s.Spooler, s.kept = interrupt, temporaryFile, map[string]*format.File{}
	s.Local = func() (files.Store, error) { return files.Disk{Interrupt: interrupt, Spooler: temporaryFile}, nil }
	s.HTTP = func() (*http.Client, error) { return client, nil }
	s.S3 = func(string) (*s3.Endpoint, error) {
		if s.s3Endpoint == "" {
			return nil, errors.New("an s3:// URL needs --s3-endpoint, such as https://s3.eu-west-1.amazonaws.com")
		}
		return s3.FromEnvironment(s.s3Endpoint, client), nil
	}
}

func temporaryFile() (format.Temporary, error) {
	f, err := os.CreateTemp("", "datapunk-")
	if err != nil {
		return nil, err
	}
	return f, os.Remove(f.Name())
}

// resolve returns the pattern for an operand. It reads a pipe to its end.
func (s *store) resolve(operand string, stdin io.Reader) (string, error) {
	switch info, err := os.Stat(operand); {
	case operand == "-":
		return "stdin", s.keep("stdin", stdin)
	case err != nil || info.Mode().IsRegular():
		return operand, nil
	case info.IsDir():
		return strings.TrimSuffix(operand, "/") + "/", nil
	}
	pipe, err := os.Open(operand)
	if err != nil {
		return "", err
	}
	defer pipe.Close()
	return operand, s.keep(operand, pipe)
}

// keep spools a stream, whose Read may block beyond an interrupt.
func (s *store) keep(name string, in io.Reader) error {
	var f *format.File
	done := make(chan error, 1)
	go func() {
		spooled, err := s.Spooler.Spool(name, in, s.Interrupt)
		f = spooled
		done <- err
	}()
	for s.Interrupt() == nil {
		select {
		case err := <-done:
			if err == nil {
				s.kept[name] = f
			}
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
	return s.Interrupt()
}

func (s *store) Open(name string) (*format.File, error) {
	if s.kept[name] == nil {
		f, err := s.Store.Open(name)
		if err != nil || files.Scheme(name) == "" {
			return f, err
		}
		s.kept[name] = f
	}
	f := *s.kept[name]
	f.Closer = io.NopCloser(nil)
	return &f, nil
}

func (s *store) close() {
	for _, f := range s.kept {
		f.Close()
	}
}
