package dbimport

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"regexp"
)

func decompress(file *os.File) (io.Reader, error) {
	in := bufio.NewReader(file)
	switch magic, _ := in.Peek(2); string(magic) {
	case "\x1f\x8b":
		return gzip.NewReader(in)
	case "\xff\xfe":
		return nil, fmt.Errorf("%s is in UTF-16; have mysqldump write it with --result-file", file.Name())
	}
	return in, nil
}

// hasDumpHeader reports whether a file begins like a dump, which would otherwise be loaded as a table of lines.
func hasDumpHeader(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	in, err := decompress(file)
	const header = `^(/\*M?!\d{5}|(--\r?\n)?-- (MySQL dump|MariaDB dump|phpMyAdmin SQL Dump|Adminer \d|PostgreSQL database))`
	return err == nil && regexp.MustCompile(header).MatchReader(bufio.NewReader(in))
}
