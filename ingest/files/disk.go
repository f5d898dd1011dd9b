package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"datapunk/ingest/format"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
)

// Disk is the Store of the server's file system.
type Disk struct {
	Dir       string       // where relative paths start
	Interrupt func() error // ends a long search; may be nil
	Spooler   format.Spooler
}

func (d Disk) path(name string) string {
	if !filepath.IsAbs(name) {
		return filepath.Join(d.Dir, name)
	}
	return name
}

// literal reports whether the last part of a path is to be taken as written: it has no wildcard, or something has that very name.
func (d Disk) literal(dir, part string) bool {
	if !strings.ContainsAny(part, "*?[") {
		return true
	}
	_, err := os.Lstat(d.path(filepath.Join(dir, part)))
	return err == nil
}

// List returns the files that match a pattern, sorted. ** matches folders at any depth, without following symbolic links.
func (d Disk) List(pattern string) ([]string, error) {
	if d.literal("", pattern) {
		return []string{pattern}, nil
	}
	parts, paths := strings.Split(pattern, "/"), []string{"."}
	if filepath.IsAbs(pattern) {
		paths[0] = "/"
	}
	if parts[len(parts)-1] == "**" {
		parts = append(parts, "*")
	}
	for _, part := range parts {
		var next []string
		for _, dir := range paths {
			var err error
			if next, err = d.expand(next, dir, part); err == filepath.ErrBadPattern {
				return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid file pattern \"%s\"", pattern)
			} else if err != nil {
				return nil, err
			}
		}
		slices.Sort(next)
		paths = slices.Compact(next)
	}
	return slices.DeleteFunc(paths, func(name string) bool {
		info, err := os.Stat(d.path(name))
		if err == nil {
			return info.IsDir()
		}
		_, err = os.Lstat(d.path(name)) // a dangling link stays, and fails when it is opened
		return absent(err)
	}), nil
}

func absent(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) }

// expand appends the paths in a folder that match one part of a pattern. A folder that cannot be read is an error, since its rows
// would be missing.
func (d Disk) expand(paths []string, dir, part string) ([]string, error) {
	if !strings.ContainsAny(part, `*?\`) && d.literal(dir, part) {
		return append(paths, filepath.Join(dir, part)), nil
	}
	if d.Interrupt != nil {
		if err := d.Interrupt(); err != nil {
			return nil, err
		}
	}
	entries, err := os.ReadDir(d.path(dir))
	if err != nil && !absent(err) {
		code, text := oserr.Describe(err)
		return nil, pgerr.Newf(code, "could not open directory \"%s\": %s", dir, text)
	}
	if part == "**" {
		paths = append(paths, dir)
	}
	for _, e := range entries {
		matches, err := filepath.Match(strings.ReplaceAll(part, "[!", "[^"), e.Name())
		switch path := filepath.Join(dir, e.Name()); {
		case !matches || e.Name() == "lost+found":
		case part != "**":
			paths = append(paths, path)
		case e.IsDir():
			paths, err = d.expand(paths, path, part)
		}
		if err != nil {
			return nil, err
		}
	}
	return paths, nil
}

// Open opens a regular file.
func (d Disk) Open(name string) (*format.File, error) {
	file, err := os.OpenFile(d.path(name), os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe would wait for a writer
	if err != nil {
		const hint = "The PostgreSQL server process reads the file. You may want a client-side facility such as psql's \\copy."
		return nil, oserr.Open(name, "reading", hint, err)
	}
	info, err := file.Stat()
	switch {
	case err != nil:
		code, text := oserr.Describe(err)
		err = pgerr.Newf(code, "could not stat file \"%s\": %s", name, text)
	case info.IsDir():
		err = pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is a directory", name).WithHint("With a slash at its end, it stands for all files below it.")
	case !info.Mode().IsRegular():
		err = pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a regular file", name)
	default:
		return &format.File{ReaderAt: file, Closer: file, Name: name, Size: info.Size(), Modified: info.ModTime(), Spooler: d.Spooler}, nil
	}
	file.Close()
	return nil, err
}
