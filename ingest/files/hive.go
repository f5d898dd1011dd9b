package files

import (
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"datapunk/ingest/format"
	"datapunk/ingest/format/guess"
	"datapunk/ingest/format/lines"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// partitions returns the values of the key=value folders in a path, still escaped. Of two equal keys the inner one counts.
func partitions(name string) map[string]string {
	var values map[string]string
	for folder := range strings.SplitSeq(path.Dir(Redacted(name)), "/") {
		key, value, ok := strings.Cut(folder, "=")
		if key = unescape(key); !ok || key == "" || strings.Contains(value, "=") || !lines.Text([]byte(key)) {
			continue
		}
		maputil.Put(&values, format.UniqueNames([]string{key})[0], value)
	}
	return values
}

func unescape(text string) string {
	if decoded, err := url.PathUnescape(text); err == nil {
		return decoded
	}
	return text
}

// nullPartition reports whether a folder's value stands for NULL, as Hive or DuckDB write it.
func nullPartition(value string) bool {
	return value == "__HIVE_DEFAULT_PARTITION__" || value == "NULL"
}

// partitionKeys returns the keys of the folders that can be columns, sorted.
//
// Without the option hive_partitioning they are detected: all files must have them. Inferred columns include them only if the files
// span partitions, so that a file does not gain a column merely by the folder that it is in.
func (t *table) partitionKeys(o format.Options, patterns []string) ([]string, error) {
	if on, err := o.Bool("hive_partitioning", true); !on || err != nil {
		return nil, err
	}
	_, forced := o["hive_partitioning"]
	first := partitions(t.members[0].name)
	keys := slices.Sorted(maps.Keys(first))
	spans := !maps.Equal(first, partitions(patterns[0])) // a wildcard has matched such a folder
	for _, m := range t.members {
		m.partition = partitions(m.name)
		spans = spans || !maps.Equal(first, m.partition)
		keys = slices.DeleteFunc(keys, func(key string) bool { _, ok := m.partition[key]; return !ok })
		if forced && (len(keys) != len(first) || len(keys) != len(m.partition)) {
			return nil, pgerr.Newf(pgerr.BadCopyFileFormat, "files \"%s\" and \"%s\" have different Hive partition keys",
				Redacted(t.members[0].name), Redacted(m.name)).
				WithHint("Narrow the pattern, or use hive_partitioning => false.")
		}
	}
	if !spans && !t.asksForKeys(o, keys) && t.request.Columns == nil {
		return nil, nil
	}
	return keys, nil
}

// asksForKeys reports whether the options mention Hive partitioning or one of its keys.
func (t *table) asksForKeys(o format.Options, keys []string) bool {
	_, forced := o["hive_partitioning"]
	return forced || slices.ContainsFunc(t.request.Types, func(c format.Column) bool { return format.Find(keys, c.Name) >= 0 })
}

// partitionType infers the type of a key from its values in all paths: bigint, date, timestamp or text.
func (t *table) partitionType(key string) *types.Type {
	kinds := guess.Kinds(guess.Any)
	for _, m := range t.members {
		if value := m.partition[key]; value != "" && !nullPartition(value) {
			kinds &= guess.Of([]byte(unescape(value)), '.') & (guess.Int | guess.Date | guess.Timestamp)
		}
	}
	return kinds.Type()
}

// PartitionValues returns the keys of the key=value folders in one path, with their inferred types, and their values. nil is null.
func PartitionValues(name string) (columns []format.Column, values []*string) {
	folders := partitions(name)
	t := &table{members: []*member{{partition: folders}}}
	for _, key := range slices.Sorted(maps.Keys(folders)) {
		var value *string
		if !nullPartition(folders[key]) {
			value = new(unescape(folders[key]))
		}
		columns, values = append(columns, format.Column{Name: key, Type: t.partitionType(key), Mod: -1}), append(values, value)
	}
	return columns, values
}
