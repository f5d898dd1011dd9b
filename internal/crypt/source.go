package crypt

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	keyBytes       = 32
	idBytes        = 8
	maxSourceBytes = 64 << 10
	commandTimeout = 30 * time.Second
)

// key is a secret of keyBytes.
type key []byte

// derive returns an independent key for one purpose.
func (k key) derive(purpose string, salt []byte) key {
	return must(hkdf.Key(sha256.New, k, salt, "datapunk "+purpose, keyBytes))
}

// fingerprint identifies a key without revealing it.
func (k key) fingerprint() []byte { return k.derive("id", nil)[:idBytes] }

func (k key) id() string { return hex.EncodeToString(k.fingerprint()) }

// must is for constructors that fail only for an invalid key size.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Source provides master keys, one per line. The first is the current one; the others only decrypt.
type Source struct {
	File    string
	Command string // for /bin/sh; it prints what the file would contain
}

// Given reports whether there is a source.
func (s Source) Given() bool { return s != Source{} }

// CheckOutside refuses a key file within a data directory.
func (s Source) CheckOutside(dir string) error {
	data, _ := os.Stat(dir) // SameFile is false for nil
	path, err := filepath.EvalSymlinks(absolute(s.File))
	for ; s.File != "" && err == nil && path != filepath.Dir(path); path = filepath.Dir(path) {
		if info, _ := os.Stat(path); os.SameFile(info, data) {
			return fmt.Errorf("the encryption key file %s is inside the data directory: keep it on another volume", s.File)
		}
	}
	return nil
}

// load returns the wrapping key of each master key.
func (s Source) load(ctx context.Context) (keys []key, err error) {
	var text limitedText
	what := "file " + s.File
	switch {
	case s.File != "" && s.Command != "":
		return nil, errors.New("give an encryption key file or a key command, not both")
	case s.File != "":
		err = readKeyFile(s.File, &text)
	default:
		what, err = "command", runKeyCommand(ctx, s.Command, &text)
	}
	if err == nil {
		keys, err = parseKeys(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("encryption key %s: %w", what, err)
	}
	return keys, nil
}

type limitedText []byte

func (t *limitedText) Write(p []byte) (int, error) {
	if len(*t)+len(p) > maxSourceBytes {
		return 0, fmt.Errorf("it has more than %d bytes", maxSourceBytes)
	}
	*t = append(*t, p...)
	return len(p), nil
}

func readKeyFile(path string, to io.Writer) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return errors.New("it is not a regular file") // a rotation reads it again
	}
	file, err := os.Open(path)
	if err != nil {
		return errors.Unwrap(err)
	}
	defer file.Close()
	_, err = io.Copy(to, file)
	return err
}

func runKeyCommand(ctx context.Context, command string, to io.Writer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, commandTimeout, fmt.Errorf("no answer within %v", commandTimeout))
	defer cancel()
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = to, os.Stderr, time.Second
	err := cmd.Run()
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// parseKeys never quotes its input in an error.
func parseKeys(text string) (keys []key, _ error) {
	for i, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		master, err := hex.DecodeString(line)
		if err != nil {
			master, err = base64.StdEncoding.DecodeString(line)
		}
		if err != nil || len(master) != keyBytes {
			return nil, fmt.Errorf("line %d is not a key of %d bytes in hexadecimal or base64; openssl rand -hex %[2]d makes one", i+1, keyBytes)
		}
		keys = append(keys, key(master).derive("wrapping", nil))
	}
	if keys == nil {
		return nil, errors.New("it has no key")
	}
	return keys, nil
}
