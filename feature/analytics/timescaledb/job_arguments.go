package timescaledb

import (
	"slices"
	"strings"

	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/datetime"
)

// nameFormerArguments recognizes a call of alter_job whose arguments 10 and 11 are initial_start and job_name, as in release 0.4,
// and not check_config and fixed_schedule. If their types and values leave that open, the age of the database decides.
// An overload would make alter_job ambiguous in GRANT, and in calls with untyped arguments.
func nameFormerArguments(o *bind.Options, args []expr.Expr, names []string) []string {
	const start, name = 9, 10
	if len(args) <= start || len(args) > name+1 || names[start] != "" || len(args) > name && names[name] != "" && names[name] != "job_name" {
		return nil
	}
	former := !hasNewDefaults(o.Catalog)
	for i := len(args) - 1; i >= start; i-- {
		switch c, literal := args[i].(*expr.Const); {
		case names[i] != "":
		case args[i].Type() != types.Unknown:
			former = true // the binder finds out whether it fits
		case !literal || c.Value.Null(0):
		case i == start:
			_, err := datetime.ParseTimestampTZ(c.Value.String(0), -1, o.Format.Datetime)
			former = err == nil
		default:
			former = former || !strings.Contains(booleanSpellings["on"]+booleanSpellings["off"], " "+strings.ToLower(c.Value.String(0))+" ")
		}
	}
	if !former {
		return nil
	}
	return slices.Concat(names[:start], []string{"initial_start", "job_name"})[:len(args)]
}
