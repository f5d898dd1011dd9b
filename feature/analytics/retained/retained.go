// Package retained defines the table in which incremental views save the contribution of dropped partitions. It is an extension so
// that pg_dump includes its rows. server/incremental installs it on first use, and reads and writes the table.
package retained

import (
	"embed"

	"datapunk/ext"
)

//go:embed *.control *.sql
var files embed.FS

func init() { ext.Register(ext.Extension{Name: "datapunk_retained", Files: files, Kinds: objectKinds}) }
