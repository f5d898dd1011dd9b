// Package fileinfo has the built-in functions that look into files: datapunk.sniff and datapunk.extract_text.
package fileinfo

import (
	"datapunk/ext"
	"datapunk/ingest/document"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_files", BuiltinFunctions: []ext.BuiltinFunction{sniffFunction, extractFunction, spellingsFunction}})
}

// Stored views refer to a built-in function by its OID, and could neither be read nor dumped without it.
var spellingsFunction = ext.BuiltinFunction{OID: 15899, Name: "infers_spellings", Grantee: ext.Public, Returns: types.BoolType,
	Comment: "Reports whether types are inferred from numbers and dates in every spelling, which is so in all databases.",
	Impl:    ext.Function(func(ext.Session, ext.Row) (any, error) { return true, nil })}

var extractFunction = ext.BuiltinFunction{OID: 15541, Name: "extract_text", Grantee: ext.Public, Pure: true, Returns: types.Text,
	Impl: function.Row(extractText), Comment: "Returns the text of an HTML page, a PDF document or a text file.",
	Parameters: []ext.Parameter{
		{Name: "content", Type: types.Bytea, Required: true, Comment: "The document. Null gives null."},
		{Name: "mime", Type: types.Text, Comment: "Its media type, optionally with a charset. By default it is detected."},
	}}

func extractText(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	if args[0].Null(i) {
		out.SetNull(i)
		return nil
	}
	mime := ""
	if !args[1].Null(i) {
		mime = args[1].String(i)
	}
	text, err := document.Text(args[0].Bytes(i), mime, c.Env.Interrupt)
	out.SetBytes(i, text)
	return err
}
