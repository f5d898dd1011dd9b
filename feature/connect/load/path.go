package load

import (
	"slices"
	"strings"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/types"
	"datapunk/types/vector"
)

// pathColumn is a column whose value is in a file's path. A column or key of the file itself takes precedence.
type pathColumn struct {
	format.Column
	value *string
}

// findPathColumns implements the options filename and hive_partitioning. By default, a key=value folder counts if the load has a use for it.
func (o *opener) findPathColumns() error {
	options := o.request.Options
	partitioned, err := options.Bool("hive_partitioning", true)
	_, all := options["hive_partitioning"]
	columns, values := files.PartitionValues(o.spec.Name)
	for i, c := range columns {
		used := find(o.target, c.Name) >= 0 || strings.Contains(strings.ToLower(o.Transform), strings.ToLower(c.Name))
		if c.Untyped = values[i] == nil; partitioned && (all || used) {
			o.path = append(o.path, pathColumn{c, values[i]})
		}
	}
	if on, named := options.Bool("filename", false); on || named != nil {
		c := format.Column{Name: "filename", Type: types.Text, Mod: -1}
		if named != nil {
			c.Name = format.UniqueNames([]string{options["filename"]})[0]
		}
		o.path = append(o.path, pathColumn{c, new(files.Redacted(o.spec.Name))})
	}
	delete(options, "filename")
	options["hive_partitioning"] = "false"
	return err
}

// find returns the index of the column that a name matches, or -1.
func find(columns []format.Column, name string) int { return format.Find(format.Names(columns), name) }

// withPath appends the path's columns that a file lacks.
func (o *opener) withPath(columns []format.Column) []format.Column {
	for _, c := range o.path {
		if find(columns, c.Name) < 0 {
			columns = append(slices.Clip(columns), c.Column)
		}
	}
	return columns
}

// pathValue returns what the path has for a column, or nil, and keeps it for Retry.
func (o *opener) pathValue(c format.Column) *string {
	i := slices.IndexFunc(o.path, func(p pathColumn) bool { return strings.EqualFold(p.Name, c.Name) })
	if i < 0 {
		return nil
	}
	value := o.path[i].value
	if value != nil && *value == "" && c.Type.Category != 'S' {
		value = nil
	}
	if o.file.line == nil {
		o.file.line = &lineLayout{Path: map[string]*string{}}
	}
	o.file.line.Path[c.Name] = value
	return value
}

// addConstant adds a column that the file does not have. It has to precede those that it has.
func (o *opener) addConstant(c format.Column) error {
	f, v := o.file, vector.New(c.Type, 1)
	if err := inputField(c.Name, o.pathValue(c)).Store(o.request.Values, c.Mod, v, 0); err != nil {
		return (&format.File{Name: files.Redacted(o.spec.Name)}).Wrap(err)
	}
	f.columns, f.constants = append(f.columns, c), append(f.constants, vector.NewConst(v, 0))
	return nil
}

func inputField(name string, value *string) record.Field {
	if value == nil {
		return record.Field{Name: name}
	}
	return record.Field{Name: name, Text: *value, Kind: record.Input}
}
