package lineage

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// gap is a definition whose lineage is missing, in whole or in part.
type gap struct {
	typ, name, reason string
	// code is its text, in which dependents looks for the names of relations.
	code      string
	dependent dependent
}

// incomplete notes a gap in the lineage of a relation or routine.
func (d *definitions) incomplete(n node, err error) {
	g := gap{dependent: dependent{id: n.id()}}
	if g.typ, g.name, _ = d.describe(n); n.Class == routineClass {
		g.code = d.registry.Func(n.OID).Source
	}
	d.addGap(g, err)
}

func (d *definitions) addGap(g gap, err error) {
	g.reason = pgerr.Of(err).Message
	d.gaps = sliceutil.AppendUnique(d.gaps, g)
}

// unanalyzed returns the reason of a gap.
func unanalyzed(format string, args ...any) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, format, args...)
}

// mentions reports whether the code has a name as a word, in any case.
func (g gap) mentions(name string) bool {
	inWord := func(text string, i int) bool {
		return i >= 0 && i < len(text) && (text[i] == '_' || text[i] >= 'a' && text[i] <= 'z' || text[i] >= '0' && text[i] <= '9')
	}
	code, name := strings.ToLower(g.code), strings.ToLower(name)
	for at := 0; ; at++ {
		i := strings.Index(code[at:], name)
		if at += i; i < 0 || !inWord(code, at-1) && !inWord(code, at+len(name)) {
			return i >= 0
		}
	}
}

func (d *definitions) warnOfGaps() {
	const listed = 10
	lines := sliceutil.Map(d.gaps[:min(len(d.gaps), listed)], func(g gap) string { return g.typ + " " + g.name + ": " + g.reason })
	if lines != nil {
		d.session.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Message: fmt.Sprintf("definitions that could not be analyzed in full: %d", len(d.gaps)),
			Detail: strings.Join(lines, "\n"), Hint: "datapunk.lineage_gaps() lists them."})
	}
}

func lineageGaps(s ext.Session, _ ext.Row) ([]ext.Row, error) {
	return withDefinitions(s, func(d *definitions) (rows []ext.Row, err error) {
		_, err = d.definedEdges()
		slices.SortStableFunc(d.gaps, func(a, b gap) int { return strings.Compare(a.typ+" "+a.name, b.typ+" "+b.name) })
		for _, g := range d.gaps {
			rows = append(rows, ext.Row{g.typ, g.name, g.reason})
		}
		d.gaps = nil // the result replaces the warning
		return rows, err
	})
}
