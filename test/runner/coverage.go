package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// coverage says whether each basic block ran. A key is a line of a Go coverage profile without its count: FILE:RANGE STATEMENTS.
type coverage map[string]bool

func readProfile(file string) (coverage, error) {
	text, err := os.ReadFile(file)
	c := coverage{}
	for line := range strings.Lines(string(text)) {
		if source, _, _ := strings.Cut(line, ":"); source == "mode" || strings.HasSuffix(source, "_test.go") || strings.HasSuffix(source, bundledSuffix) {
			continue
		}
		if i := strings.LastIndexByte(line, ' '); i > 0 {
			c[line[:i]] = c[line[:i]] || line[i:] != " 0\n"
		}
	}
	return c, err
}

func (c *coverage) merge(other coverage) {
	if *c == nil {
		*c = coverage{}
	}
	for block, ran := range other {
		if before, known := (*c)[block]; !known || ran && !before {
			(*c)[strings.Clone(block)] = ran
		}
	}
}

// save writes a profile for go tool cover and a table by package, and prints the total.
func (c coverage) save(dir string, out io.Writer) error {
	if len(c) == 0 {
		return nil
	}
	const total = "all"
	profile, table := bytes.NewBufferString("mode: set\n"), bytes.NewBufferString("percent\tstatements\tpackage\n")
	statements, covered := map[string]int{}, map[string]int{}
	for _, block := range slices.Sorted(maps.Keys(c)) {
		count := 0
		if c[block] {
			count = 1
		}
		fmt.Fprintln(profile, block, count)
		n, err := strconv.Atoi(block[strings.LastIndexByte(block, ' ')+1:])
		if err != nil {
			return err
		}
		for _, name := range []string{total, path.Dir(block)} {
			statements[name] += n
			covered[name] += n * count
		}
	}
	percent := func(name string) float64 { return 100 * float64(covered[name]) / float64(max(statements[name], 1)) }
	for _, name := range slices.Sorted(maps.Keys(statements)) {
		fmt.Fprintf(table, "%.1f\t%d\t%s\n", percent(name), statements[name], name)
	}
	tableFile := filepath.Join(dir, "coverage.tsv")
	fmt.Fprintf(out, "Coverage: %.2f %% of %d statements; by package in %s\n", percent(total), statements[total], tableFile)
	return errors.Join(os.WriteFile(filepath.Join(dir, "coverage.out"), profile.Bytes(), 0o644), os.WriteFile(tableFile, table.Bytes(), 0o644))
}
