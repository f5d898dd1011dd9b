package clientcopy

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"slices"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/format/bom"
	"datapunk/ingest/format/xlsx"
	"datapunk/types"
)

var databaseHeader = regexp.MustCompile(`^(SQLite format 3\x00|PGDMP\x01|\s*(PRAGMA foreign_keys=OFF;|/\*M?!\d{5}|` +
	`(--\r?\n)?-- (MySQL dump|MariaDB dump|phpMyAdmin SQL Dump|Adminer \d|PostgreSQL database)))`)

// IsDatabase reports whether a file, which may be compressed, is a database or a dump of one.
func IsDatabase(f *format.File) bool {
	start, _ := head(f, 512)
	return databaseHeader.Match(bom.Decode(start))
}

func head(f *format.File, size int64) ([]byte, error) {
	in, err := f.Stream()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return io.ReadAll(io.LimitReader(in, size))
}

// allFiles reports whether some files can be opened and have a property.
func (x *Import) allFiles(names []string, has func(*format.File) bool) bool {
	return !slices.ContainsFunc(names, func(name string) bool {
		f, err := x.Store.Open(name)
		if err != nil {
			return true
		}
		defer f.Close()
		return !has(f)
	})
}

// refuseDatabase keeps a dump from being loaded as a table of lines.
func (x *Import) refuseDatabase(name string) error {
	if x.allFiles([]string{name}, IsDatabase) {
		return fmt.Errorf("%s is a database or a dump, not a table\n  Give it to datapunk import alone and without --table, as a local file or as -",
			files.Redacted(name))
	}
	return nil
}

// recognizeExport turns off the guesses for files that are as an export writes them.
func (x *Import) recognizeExport() error {
	rows, err := x.query(`SELECT attname, attnotnull FROM pg_attribute
		WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum`, x.Table)
	var names []string
	nullable := true
	for _, row := range rows {
		names, nullable = append(names, row[0]), nullable && row[1] == "f"
	}
	switch x.existing = names; {
	case x.format == "xlsx":
		x.keepLines = x.keepLines || x.allFiles(x.names, xlsx.IsExport)
	case names == nil:
	case x.format == "json" && x.allFiles(x.names, isEmpty):
		x.emptyColumns = []format.Column{{Name: names[0], Type: types.Text, Mod: -1}}
	case x.format == "csv" && x.options["header"]+x.options["skip"]+x.options["delimiter"] == "":
		x.verbatim = x.recognizeHeader(names) && (nullable || len(names) > 1)
		x.keepNullRows = x.verbatim && nullable
	}
	return err
}

func isEmpty(f *format.File) bool {
	start, err := head(f, 1)
	return err == nil && len(start) == 0
}

// recognizeHeader reports whether all files begin with the line that COPY writes for some names, and then sets their dialect.
func (x *Import) recognizeHeader(names []string) bool {
	named, _ := files.CopyToOptions(x.names[0]) // the header of one column does not show the delimiter
	for _, delimiter := range named["delimiter"] + ",\t|" {
		var line bytes.Buffer
		w := csv.NewWriter(&line)
		w.Comma = delimiter
		if w.WriteAll([][]string{names}) == nil && x.allFiles(x.names, func(f *format.File) bool {
			start, _ := head(f, int64(line.Len()))
			return bytes.Equal(start, line.Bytes())
		}) {
			if x.options["header"], x.options["skip"] = "true", "0"; len(names) > 1 || named != nil {
				x.options["delimiter"] = string(delimiter)
			}
			return true
		}
	}
	return false
}
