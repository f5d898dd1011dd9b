// Package file_fdw is the extension file_fdw: foreign tables over server files, URLs and program output in the formats of COPY.
package file_fdw

import (
	"embed"
	"math"
	"os"

	"datapunk/ext"
	ingest "datapunk/ingest/files"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "file_fdw", Files: files, Wrappers: map[string]ext.Wrapper{"file_fdw": wrapper{}}})
}

type wrapper struct{}

var (
	_ ext.ForeignExplainer = wrapper{}
	_ ext.ForeignAnalyzer  = wrapper{}
)

// Assumptions for estimates. Costs are in microseconds.
const (
	unknownBytes = 80 << 10 // of a program's output or a missing file, as in PostgreSQL
	fieldBytes   = 10       // before ANALYZE
	fieldCost    = 0.05
	openCost     = 50
	programCost  = 2000
)

// Estimate divides the current size of the file by the row width that ANALYZE found.
func (wrapper) Estimate(env *function.Env, t *fdw.Table) fdw.Estimate {
	fields := float64(max(len(t.Columns), 1))
	size, width, startup := float64(unknownBytes), fields*fieldBytes, float64(openCost)
	if from := sourceOf(t); from.program {
		startup = programCost
	} else if info, err := os.Stat(from.path(env)); err == nil {
		size = float64(info.Size())
	} else if t.AnalyzedRows > 0 && t.AnalyzedBytes == 0 {
		size = t.AnalyzedRows * width
	}
	if t.AnalyzedRows > 0 && t.AnalyzedBytes > 0 {
		width = float64(t.AnalyzedBytes) / t.AnalyzedRows
	}
	return fdw.Estimate{Rows: math.Round(size / width), Startup: startup, PerRow: (1 + fields) * fieldCost}
}

func (wrapper) Explain(env *function.Env, t *fdw.Table, costs bool) []fdw.Property {
	from := sourceOf(t)
	if from.program {
		return []fdw.Property{{Name: "Foreign Program", Value: from.name}}
	}
	lines := []fdw.Property{{Name: "Foreign File", Value: ingest.Redacted(from.name)}}
	if info, err := os.Stat(from.path(env)); costs && err == nil {
		lines = append(lines, fdw.Property{Name: "Foreign File Size", Value: info.Size(), Unit: "b"})
	}
	return lines
}

// Analyze declines programs, whose output may differ with each run.
func (wrapper) Analyze(env *function.Env, t *fdw.Table) (int64, bool, error) {
	from := sourceOf(t)
	if from.program {
		return 0, false, nil
	}
	info, err := os.Stat(from.path(env))
	if err != nil && (ingest.Scheme(from.name) != "" || usesReader(allOptions(t))) { // a URL or a pattern
		return 0, true, nil
	}
	if err != nil {
		code, why := oserr.Describe(err)
		return 0, false, pgerr.Newf(code, "could not stat file \"%s\": %s", from.name, why)
	}
	return info.Size(), true, nil
}
