package pgjsonschema_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	_ "datapunk/feature/app/pg_jsonschema"
	"datapunk/server/nodetest"
)

func TestFunctions(t *testing.T) {
	const schema = `'{"required": ["id"], "properties": {"id": {"type": "integer", "maximum": 9007199254740992}, "next": {"$ref": "#"}}}'`
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION pg_jsonschema; CREATE TABLE t (j jsonb CHECK (jsonb_matches_schema(" + schema + ", j)))")
	n.Run(`INSERT INTO t VALUES ('{"id": 1.0, "next": {"id": 2}}'), (NULL)`)
	n.Fails(`INSERT INTO t VALUES ('{"id": 9007199254740993}')`, "23514")
	n.Want("SELECT unnest(jsonschema_validation_errors("+schema+`, '{"next": {"id": "a"}}'))`,
		"at '': missing property 'id'", "at '/next/id': got string, want integer")
	n.Want(`SELECT json_matches_schema(s::json, '1'), cardinality(jsonschema_validation_errors(s::json, '1'))
		FROM (VALUES ('true'), ('false'), ('{"$ref": "#"}')) v(s)`, "t|0", "f|1", "f|1")

	file := filepath.Join(t.TempDir(), "schema.json")
	nodetest.Must(t, os.WriteFile(file, []byte("{}"), 0o600))
	n.Want(`SELECT jsonschema_is_valid('{}'), jsonschema_is_valid('{"type": "obj"}'), jsonschema_is_valid('{"$ref": "file://`+file+`"}')`, "t|f|f")

	for _, c := range [][3]string{ // a pattern, a match, a mismatch
		{`^[\u00e0-\u00ff]\u{1F600}\\u0041$`, `ä😀\u0041`, "ä😀A"},
		{`^(?=.*\d)(?!\s)[\w.]{3}$`, "a.1", "a.b"},
		{`(?<!-)\b\x41B.$`, "x ABC", "x AB\n"},
	} {
		n.Want(fmt.Sprintf("SELECT json_matches_schema(json_build_object('pattern', '%s'), to_json(s)) FROM unnest(ARRAY['%s', '%s']) s",
			c[0], c[1], c[2]), "t", "f")
	}

	doubling := `"d40": {}`
	for i := range 40 {
		doubling += fmt.Sprintf(`, "d%d": {"allOf": [{"$ref": "#/$defs/d%[2]d"}, {"$ref": "#/$defs/d%[2]d"}]}`, i, i+1)
	}
	n.Fails(`SELECT json_matches_schema('{"$ref": "#/$defs/d0", "$defs": {`+doubling+`}}', '1')`, "54001")
	n.Fails(`SELECT json_matches_schema('{"minimum": 1}', '1e999999999')`, "54000")
}
