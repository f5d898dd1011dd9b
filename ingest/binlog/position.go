package binlog

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// Position is a place between two transactions of the log.
type Position struct {
	File   string
	Offset uint32

	// These are from the file's header, or 0 if unknown. They expose a log that was reset, and that of another server.
	created, server uint32
	// Versions that stored no table states have put a checksum of the columns here.
	width, layout uint32
}

func (p Position) String() string {
	return fmt.Sprintf("%s:%d/%x-%x-%x-%x", p.File, p.Offset, p.created, p.width, p.layout, p.server)
}

// ParsePosition reads what String returns, or FILE:OFFSET.
func ParsePosition(text string) (p Position, _ error) {
	file, rest, _ := strings.Cut(text, ":")
	if !strings.Contains(rest, "/") {
		rest += "/0-0-0"
	}
	p.File = file
	_, err := fmt.Sscanf(rest+"-0", "%d/%x-%x-%x-%x", &p.Offset, &p.created, &p.width, &p.layout, &p.server)
	if err != nil || file == "" || p.Offset < 4 {
		return p, pgerr.Newf(pgerr.InvalidParameterValue, "invalid position \"%s\"", text).WithHint("The form is FILE:OFFSET.")
	}
	return p, nil
}

// Before reports whether p precedes q.
func (p Position) Before(q Position) bool {
	return cmp.Or(cmp.Compare(len(p.File), len(q.File)), cmp.Compare(p.File, q.File), cmp.Compare(p.Offset, q.Offset)) < 0
}

// layout is a checksum of the first columns of each table.
func layout(tables []*Table, width uint32) uint32 {
	sum := crc32.NewIEEE()
	for _, t := range tables {
		for _, c := range t.Columns[:min(int(width), len(t.Columns))] {
			fmt.Fprintln(sum, c.Name, c.declared, c.declaredCharset)
		}
	}
	return sum.Sum32()
}

func positionOf(file, offset string) Position {
	n, _ := strconv.ParseUint(offset, 10, 32)
	return Position{File: file, Offset: uint32(n)}
}
