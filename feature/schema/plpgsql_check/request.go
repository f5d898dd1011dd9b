package plpgsqlcheck

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"datapunk/ext"
	"datapunk/feature/schema/plpgsql_check/analyzer"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/vector"
)

// request holds the arguments of a call.
type request struct {
	session ext.Session
	args    map[string]string // as text, by name
	err     error             // of the first conversion that failed

	routine *function.Func
	format  string
	options analyzer.Options
}

func newRequest(s ext.Session, names []string, values ext.Row) (*request, error) {
	r := &request{session: s, args: map[string]string{}}
	for i, name := range names[:min(len(names), len(values))] {
		text, _, given := ext.TextOf(values[i])
		if !given && name != "oldtable" && name != "newtable" {
			return nil, pgerr.Newf(pgerr.NullValueNotAllowed, `the option "%s" is NULL`, name).WithHint("this option should not be NULL")
		}
		r.args[name] = text
	}
	for _, step := range []func() error{r.findRoutine, r.readComments, r.readOptions, r.checkTrigger} {
		if err := step(); err != nil || r.err != nil {
			return nil, cmp.Or(r.err, err)
		}
	}
	return r, nil
}

// convert parses a value of a built-in type. Empty or invalid text gives zero.
func convert[T bool | int64](r *request, typeName, text string) (value T) {
	if text == "" {
		return value
	}
	v := vector.New(types.BuiltinNamed(typeName), 1)
	if err := ext.SetValue(r.session.Env().Format, v, 0, text); err != nil {
		r.err = cmp.Or(r.err, err)
		return value
	}
	return vector.Of[T](v)[0]
}

func (r *request) flag(name string) bool { return convert[bool](r, "bool", r.args[name]) }

func (r *request) oid(typeName, text string) types.OID {
	return types.OID(convert[int64](r, typeName, text))
}

func (r *request) findRoutine() error {
	name, kind := cmp.Or(r.args["funcoid"], r.args["name"]), "regproc"
	if strings.HasSuffix(strings.TrimSpace(name), ")") {
		kind = "regprocedure"
	}
	env := r.session.Env()
	if r.routine = env.Functions.Func(r.oid(kind, name)); r.routine == nil {
		return pgerr.Newf(pgerr.UndefinedFunction, `function "%s" does not exist`, name)
	}
	if r.routine.Language != routine.PLpgSQL {
		signature, _ := env.Format.Names.RegOut("regprocedure", r.routine.OID)
		return pgerr.Newf(pgerr.InvalidParameterValue, "%s is not a plpgsql function", signature)
	}
	return nil
}

// readComments overrides arguments by lines such as "-- @plpgsql_check_options: anyelementtype = text, security_warnings".
func (r *request) readComments() error {
	const mark = "@plpgsql_check_options:"
	if !r.flag("use_incomment_options") || !strings.Contains(r.routine.Source, mark) {
		return nil
	}
	for _, line := range regexp.MustCompile(`(?m)(?:--|\*|^)\s*`+mark+`(.*?)(?:\*/|$)`).FindAllStringSubmatch(r.routine.Source, -1) {
		for option := range strings.SplitSeq(line[1], ",") {
			name, value, _ := strings.Cut(strings.TrimSpace(strings.Replace(option, "=", " ", 1)), " ")
			if r.flag("incomment_options_usage_warning") {
				r.session.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Message: fmt.Sprintf(`comment option "%s" is used (oid: %d)`, name, r.routine.OID)})
			}
			name = strings.Replace(strings.ToLower(name), "anyelement", "anyelememt", 1)
			if _, known := r.args[name]; !known {
				return pgerr.Newf(pgerr.InvalidParameterValue, `unsupported option "%s" in a comment of function %s`, name, r.routine.Name)
			}
			r.args[name] = cmp.Or(strings.Trim(value, " \t'"), "on")
		}
	}
	return nil
}

func (r *request) readOptions() error {
	snapshot, err := r.session.Catalog()
	if err != nil {
		return err
	}
	if r.format = strings.ToLower(cmp.Or(r.args["format"], "text")); r.format != "text" && r.format != "xml" && r.format != "json" {
		return pgerr.Newf(pgerr.InvalidParameterValue, `unrecognize format: "%s"`, r.format).WithHint(`Only "text", "xml" and "json" formats are supported.`)
	}
	all, none := r.flag("all_warnings"), r.flag("without_warnings")
	if all && none {
		return pgerr.New(pgerr.InvalidParameterValue, "without_warnings and all_warnings cannot be true same time")
	}
	typeOf := func(name string) *types.Type { return snapshot.Type(r.oid("regtype", r.args[name])) }
	r.options = analyzer.Options{StopAtError: r.flag("fatal_errors"),
		Table: snapshot.Relation(r.oid("regclass", r.args["relid"])), OldTable: r.args["oldtable"], NewTable: r.args["newtable"],
		Element: typeOf("anyelememttype"), Enum: typeOf("anyenumtype"), Range: typeOf("anyrangetype"),
		Compatible: typeOf("anycompatibletype"), CompatibleRange: typeOf("anycompatiblerangetype")}
	for level := analyzer.Warning; level <= analyzer.Compatibility; level++ {
		r.options.Levels[level] = all || !none && r.flag(level.Option())
	}
	return nil
}

func (r *request) checkTrigger() error {
	switch o, trigger := r.options, r.routine.Return == types.Trigger; {
	case o.Table == nil && o.OldTable+o.NewTable != "":
		return pgerr.New(pgerr.InvalidParameterValue, "missing description of oldtable or newtable").WithHint("Parameter relid is a empty.")
	case trigger && (o.Table == nil || o.Table.RowType == 0):
		return pgerr.New(pgerr.InvalidParameterValue, "missing trigger relation").WithHint("Trigger relation oid must be valid")
	case !trigger && o.Table != nil:
		return pgerr.New(pgerr.InvalidParameterValue, "function is not trigger").WithHint("Trigger relation oid must not be valid for non dml trigger function.")
	}
	return nil
}
