package json

import (
	"path"
	"strings"
)

// isRecordArray reports whether a sample begins with an array whose elements are the records. Otherwise an array is itself a record,
// as in a file that has one on each line. all is set if the sample is the whole file.
func isRecordArray(name string, sample []byte, all bool) bool {
	first := skipSpace(sample, 1)
	if first >= len(sample) || sample[0] != '[' {
		return false
	}
	if sample[first] == '{' || sample[first] == ']' {
		return true
	}
	if name = strings.ToLower(path.Base(name)); strings.Contains(name, ".ndjson") || strings.Contains(name, ".jsonl") {
		return false
	}
	if stop := end(sample, 0); stop != cut {
		return skipSpace(sample, stop) == len(sample)
	}
	return !all
}

// hasObject reports whether one of the sampled elements of an array is an object.
func (t *table) hasObject(elements []byte) bool {
	for i := 0; i >= 0; i = end(elements, i) {
		if i = t.between(elements, i); i < len(elements) && elements[i] == '{' {
			return true
		}
	}
	return false
}
