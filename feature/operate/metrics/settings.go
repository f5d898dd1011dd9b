package metrics

import (
	"context"
	"strings"

	"datapunk/ext"
)

// baseUnits converts the units of pg_settings.
var baseUnits = map[string]struct {
	suffix string
	factor float64
}{
	"": {"", 1}, "ms": {"_seconds", 0.001}, "s": {"_seconds", 1}, "min": {"_seconds", 60},
	"B": {"_bytes", 1}, "kB": {"_bytes", 1 << 10}, "8kB": {"_bytes", 8 << 10}, "MB": {"_bytes", 1 << 20},
}

// readSettings exports the node's numeric and Boolean settings as pg_settings_NAME.
func (x *exporter) readSettings(ctx context.Context, conn ext.Conn, out *samples) error {
	const query = `SELECT name, setting, unit, vartype = 'bool' FROM pg_settings WHERE vartype IN ('bool', 'integer', 'real')`
	return conn.Query(ctx, query, func(r ext.Row) error {
		name, text, unit := r.Text(0), r.Text(1), baseUnits[r.Text(2)]
		if localSettings[name] != "" || name == "transaction_read_only" {
			text = x.host.Setting(name)
		}
		value := number(text)
		if r.Bool(3) {
			value = number(text == "on")
		} else if value != -1 { // which turns many settings off
			value *= unit.factor
		}
		metric := gauge.Named("pg_settings_"+strings.ReplaceAll(name, ".", "_")+unit.suffix, "The setting "+name+".")
		out.add(metric, value, []string{"server"}, []string{out.server})
		return nil
	})
}
