package system

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// logFiles are the functions about the files of the server's log.
func logFiles(t function.Table) {
	t["pg_rotate_logfile_v2"] = function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		done := c.Env.Activity.RotateLog()
		if loop.Put(out, i, done); !done {
			c.Env.Format.SendNotice(&pgerr.Error{Severity: "WARNING", Code: "01000", Message: "rotation not possible because log collection not active"})
		}
		return nil
	})
	t["pg_current_logfile"], t["pg_current_logfile_1arg"] = function.Row(currentLog), function.Row(currentLog)
	t["pg_ls_logdir"] = function.Impl{Set: listLogs}
}

// currentLog is the file of a destination, or of the first one.
func currentLog(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	wanted := ""
	if len(args) > 0 && !args[0].Null(i) {
		if wanted = args[0].String(i); wanted != "stderr" && wanted != "csvlog" && wanted != "jsonlog" {
			return pgerr.Newf(pgerr.InvalidParameterValue, "log format \"%s\" is not supported", wanted).
				WithHint("The supported log formats are \"stderr\", \"csvlog\", and \"jsonlog\".")
		}
	}
	list, err := c.Env.Files.Read("current_logfiles", 0, -1)
	if err != nil && !pgerr.Is(err, pgerr.UndefinedFile) {
		return err
	}
	for line := range strings.Lines(string(list)) {
		if destination, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); wanted == "" || wanted == destination {
			out.SetString(i, name)
			return nil
		}
	}
	out.SetNull(i)
	return nil
}

// listLogs lists the files in log_directory.
func listLogs(c *function.Call, _ []*vector.Vector) (function.Rows, error) {
	list, err := c.Env.Files.Logs()
	out := sliceutil.Map(list, func(f function.File) []any { return []any{f.Name, f.Size, f.Modified} })
	return rows(c, out), err
}
