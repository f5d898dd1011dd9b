// Package dblink is the extension dblink: functions that run statements on other PostgreSQL and Datapunk databases. Their
// transactions are independent of the local one.
package dblink

import (
	"embed"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/feature/internal/remote/pgclient"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

const name = "dblink"

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: name, Files: files, Settings: []ext.Setting{remote.TimeoutSetting(name)}, Functions: function.Table{
		"dblink_connect":          function.Row(connectKernel),
		"dblink_disconnect":       scalar(0, byName, (*call).disconnect),
		"dblink_get_connections":  function.Row(getConnections),
		"dblink_record":           set(1, byNameOrString, (*call).query),
		"dblink_exec":             scalar(1, byNameOrString, (*call).exec),
		"dblink_open":             scalar(2, byName, (*call).openCursor),
		"dblink_fetch":            set(2, byName, (*call).fetch),
		"dblink_close":            scalar(1, byName, (*call).closeCursor),
		"dblink_send_query":       scalar(1, byName, (*call).sendQuery),
		"dblink_is_busy":          scalar(0, byName, (*call).isBusy),
		"dblink_get_result":       set(0, byName, (*call).getResult),
		"dblink_cancel_query":     scalar(0, byName, (*call).cancelQuery),
		"dblink_error_message":    scalar(0, byName, (*call).errorMessage),
		"dblink_get_notify":       ext.SetFunction(getNotify),
		"dblink_current_query":    ext.Function(currentQuery),
		"dblink_get_pkey":         ext.SetFunction(getPrimaryKey),
		"dblink_build_sql_insert": builder((*rowSQL).insert),
		"dblink_build_sql_update": builder((*rowSQL).update),
		"dblink_build_sql_delete": builder((*rowSQL).delete),
		"dblink_fdw_validator":    ext.Validator(validate),
	}})
}

func validate(_ *function.Env, object fdw.Object, options fdw.Options) error {
	keywords := map[fdw.Object][]string{fdw.OfServer: pgclient.ServerKeywords, fdw.OfUserMapping: pgclient.UserKeywords}
	if err := (remote.Valid{}).With(keywords[object]...).Check(options); err != nil {
		e := pgerr.Of(err)
		e.Code = pgerr.FdwOptionNameNotFound
		return e
	}
	return nil
}

func currentQuery(s ext.Session, _ ext.Row) (any, error) {
	rows, err := s.System("SELECT current_query()")
	if err != nil {
		return nil, err
	}
	return rows[0][0], nil
}
