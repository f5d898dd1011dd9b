// Package age is the extension age: property graphs and Cypher, with the SQL interface of Apache AGE.
//
// A query that only reads is parsed (cypher) and translated to a subquery (compile) when its statement is bound. One that writes
// runs clause by clause (execute.go). Either way all data is accessed by SQL, so that privileges, policies and triggers apply.
package age

import (
	"embed"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/feature/internal/mergehook"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/term"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	term.Register("gin_extract_agtype", ginClass())
	mergehook.Register(mergehook.Hook{Extension: "age", Finish: checkMergedLabels, Dangling: danglingEdges, Anchor: "_ag_label_edge"})
	ext.Register(ext.Extension{
		Name:  "age",
		Files: files, Kinds: objectKinds, DDL: keepLabels,
		Symbol:  func(name string) *function.Impl { return loadLibrary().symbols[name] },
		Start:   func(ext.Host) (any, error) { return &counters{}, nil },
		Metrics: []ext.MetricSet{metrics},
		Expand: func(script string) string {
			return strings.Replace(script, "-- @library@", loadLibrary().script.String(), 1)
		},
		Types: map[string]*types.Form{
			"agtype": {Read: readAgtype, Write: writeAgtype, Receive: receiveAgtype, Recode: types.RecodeAll,
				Send: func(dst []byte, value string) []byte { return writeAgtype(append(dst, wireVersion...), value) },
				Key:  func(value string) string { return agtype.Key(agtype.Decode(value)) }},
			"graphid": {ReadNumber: readGraphID, WriteNumber: func(dst []byte, id int64) []byte { return strconv.AppendInt(dst, id, 10) }},
		},
	})
}

// wireVersion precedes the text of a value in the binary protocol.
const wireVersion = "\x01"

func readAgtype(text string) (stored string, err error) {
	defer raise.Catch(&err)
	return agtype.Encode(agtype.Parse(text)), nil
}

func writeAgtype(dst []byte, value string) []byte {
	return agtype.AppendText(dst, agtype.Decode(value), true)
}

func receiveAgtype(wire string) (string, error) {
	text, ok := strings.CutPrefix(wire, wireVersion)
	if !ok {
		return "", pgerr.New(pgerr.InvalidBinaryRepresentation, "unsupported agtype version number")
	}
	if err := format.CheckText(text); err != nil {
		return "", err
	}
	return readAgtype(text)
}

func readGraphID(text string, _ bool) (int64, error) {
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, pgerr.Newf(pgerr.InvalidTextRepresentation, `invalid value for type graphid: "%s"`, text)
	}
	return id, nil
}
