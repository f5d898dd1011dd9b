package dbimport

import (
	"maps"
	"slices"
	"strings"
)

// findings are sets of objects by what happened to them.
type findings map[string]map[string]bool

func (f *findings) add(object, reason string) {
	if *f == nil {
		*f = findings{}
	}
	if (*f)[reason] == nil {
		(*f)[reason] = map[string]bool{}
	}
	(*f)[reason][object] = true
}

// report implements mysqlschema.Report.
type report struct{ omitted, changed findings }

func (r *report) Omitted(object, reason string) { r.omitted.add(object, reason) }
func (r *report) Changed(object, how string)    { r.changed.add(object, how) }

func (x *Import) printFindings(title string, f findings) {
	for _, reason := range slices.Sorted(maps.Keys(f)) {
		x.printf("%s: %s\n    %s", title, reason, strings.Join(slices.Sorted(maps.Keys(f[reason])), "\n    "))
	}
}

// commit ends the target's transaction and prints the report.
func (x *Import) commit(tables int) error {
	x.committing = true
	if err := x.target.exec("COMMIT"); err != nil {
		return err
	}
	x.printFindings("changed", x.report.changed)
	x.printFindings("not imported", x.report.omitted)
	x.printf("committed; tables: %d", tables)
	return nil
}

// optional runs a statement, and reports the object as omitted if the target refuses it.
func (x *Import) optional(object, sql string) error {
	refusal, err := x.target.attempt(sql)
	if refusal != nil {
		x.report.Omitted(object, refusal.Message)
	}
	return err
}
