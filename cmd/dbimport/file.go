package dbimport

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"

	"datapunk/feature/connect/clientcopy"
	"datapunk/ingest/format"
	"datapunk/ingest/format/bom"
)

// isDatabaseFile reports whether a file begins like a dump or a SQLite database.
func isDatabaseFile(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	return clientcopy.IsDatabase(&format.File{ReaderAt: file, Name: path, Size: info.Size()})
}

const sqliteMagic = "SQLite format 3\x00"

var sqlStart = regexp.MustCompile(`(?i)^\s*(--|#|/\*|(CREATE|DROP|SET|USE|START|BEGIN|LOCK|DELIMITER)[\s;])`)

// importFile imports a dump or a SQLite database from a file or, for "-", from standard input.
func (x *Import) importFile(path string) error {
	if path == "-" {
		return x.importSpooled("stdin", x.In)
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return x.importOpened(path, file)
}

// importSpooled copies a stream to a temporary file, since a source may be read twice.
func (x *Import) importSpooled(name string, in io.Reader) error {
	dir, err := os.MkdirTemp("", "datapunk-") // SQLite may add files
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	file, err := os.CreateTemp(dir, "")
	if err != nil {
		return err
	}
	defer file.Close()
	copied := make(chan error, 1)
	go func() { // Read may block beyond an interrupt
		_, err := io.Copy(file, in)
		copied <- err
	}()
	select {
	case err = <-copied:
	case <-x.ctx.Done():
		err = x.ctx.Err()
	}
	if err != nil {
		return err
	}
	return x.importOpened(name, file)
}

func (x *Import) importOpened(name string, file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	} else if !info.Mode().IsRegular() {
		return x.importSpooled(name, file)
	}
	f := &format.File{ReaderAt: file, Name: name, Size: info.Size()}
	content, err := f.Stream()
	if err != nil {
		return err
	}
	defer content.Close()
	in := bufio.NewReader(content)
	head, err := in.Peek(512)
	switch begins := func(text string) bool { return bytes.HasPrefix(head, []byte(text)) }; {
	case err != nil && err != io.EOF:
		return err
	case begins(sqliteMagic) && f.Packed():
		return x.importSpooled(name, in)
	case begins(sqliteMagic):
		return x.importSQLite(name, file.Name())
	case begins("PGDMP"):
		return fmt.Errorf("%s is an archive of pg_dump; restore it with pg_restore", name)
	case begins("PRAGMA "):
		return fmt.Errorf("%s is a script for SQLite; run it with sqlite3, and import the database file", name)
	case name == "stdin" && !sqlStart.Match(bom.Decode(head)):
		return fmt.Errorf("%s is not a dump or a SQLite database; for a data file, name the table with --table", name)
	case begins("\xff\xfe"):
		return fmt.Errorf("%s is in UTF-16; have mysqldump write it with --result-file", name)
	}
	return x.importDump(f)
}
