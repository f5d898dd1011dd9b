package guc

import (
	"fmt"
	"strconv"
	"strings"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/pgwire/client"
	"datapunk/sql/conceal"
	"datapunk/sql/redact"
	"datapunk/types"
	"datapunk/types/vector"
)

// show returns a setting's value as SHOW prints it.
func (g *Values) show(d *setting.Setting) string { return d.Show(g.env.EffectiveValue(d)) }

// readsSettings reports whether the user has pg_read_all_settings.
func (g *Values) readsSettings() bool {
	snapshot, err := g.env.Catalog()
	return err == nil && privilege.Inherits(snapshot, g.env.User.OID, system.ReadAllSettings)
}

// mayShow checks that the user may see a setting.
func (g *Values) mayShow(d *setting.Setting) error {
	if !setting.Private(d.Name) || g.readsSettings() {
		return g.checkConcealed(d.Name)
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "must be superuser or have privileges of pg_read_all_settings to examine \"%s\"", d.Name)
}

// checkConcealed refuses a setting whose value is a secret, if the session conceals those.
func (g *Values) checkConcealed(name string) error {
	if on, _ := g.Lookup(conceal.Setting); on == "on" && name != conceal.Setting && redact.SensitiveSetting(name) {
		return conceal.Refusal("parameter \"%s\"", name)
	}
	return nil
}

// Reported lists the settings that a client is told at the start.
func (g *Values) Reported() [][2]string {
	var out [][2]string
	all := setting.All()
	for i := range all {
		if g.reports(&all[i]) && (all[i].Listed(Level(g)) || g.show(&all[i]) != all[i].Default) {
			out = append(out, [2]string{all[i].Name, g.show(&all[i])})
		}
	}
	return out
}

// Show runs SHOW.
func (g *Values) Show(name string) error {
	one := func(cols []client.Column, rows [][]string) error {
		if err := g.env.Results().Columns(cols); err != nil {
			return err
		}
		b := &vector.Batch{N: len(rows)}
		for c := range cols {
			v := vector.New(types.Text, len(rows))
			for r := range rows {
				v.SetString(r, rows[r][c])
			}
			b.Cols = append(b.Cols, v)
		}
		return g.env.Results().Batch(b)
	}
	if strings.EqualFold(name, "all") {
		var rows [][]string
		all := setting.All()
		for i := range all {
			if !all[i].Listed(Level(g)) {
				continue
			}
			if about := setting.Describe(all[i].Name); about.Category != "" && (g.env.Superuser() || !setting.Private(all[i].Name)) &&
				g.checkConcealed(all[i].Name) == nil && (all[i].Extension == "" || g.env.Installed(all[i].Extension)) {
				rows = append(rows, []string{all[i].Name, g.show(&all[i]), about.Short})
			}
		}
		return one(ShowColumns(name), rows)
	}
	if d := setting.Find(name); d != nil {
		if err := g.mayShow(d); err != nil {
			return err
		}
		return one(ShowColumns(name), [][]string{{g.show(d)}})
	}
	if v, ok := g.values[strings.ToLower(name)]; ok {
		if err := g.checkConcealed(name); err != nil {
			return err
		}
		return one(ShowColumns(name), [][]string{{v}})
	}
	return pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", name)
}

// ShowColumns returns the result columns of SHOW.
func ShowColumns(name string) []client.Column {
	text := func(name string) client.Column { return client.Column{Name: name, Type: types.Text, Mod: -1} }
	if strings.EqualFold(name, "all") {
		return []client.Column{text("name"), text("setting"), text("description")}
	}
	if d := setting.Find(name); d != nil {
		name = d.Name
	}
	return []client.Column{text(name)}
}

// Rows implements pg_show_all_settings.
func (g *Values) Rows() [][]any {
	var list [][]any
	all, everything := setting.All(), g.readsSettings()
	kinds := map[setting.Kind]string{setting.Bool: "bool", setting.Int: "integer", setting.Real: "real", setting.String: "string", setting.Enum: "enum"}
	for i := range all {
		d := &all[i]
		about := setting.Describe(d.Name)
		if about.Category == "" || !everything && setting.Private(d.Name) || g.checkConcealed(d.Name) != nil { // PostgreSQL shows it only through SHOW
			continue
		}
		if !d.Listed(Level(g)) || d.Extension != "" && !g.env.Installed(d.Extension) && !g.env.Loaded(d.Extension) {
			continue
		}
		value := g.env.EffectiveValue(d)
		row := []any{d.Name, value, nil, about.Category, about.Short, nil, string(d.Context), kinds[d.Kind], g.source(d, value), nil, nil, nil, d.Default, g.resetValue(d), nil, nil, false}
		if d.Unit != "" {
			row[2] = d.Unit
		}
		key := strings.ToLower(d.Name)
		if entry := g.generation.lines[key]; everything && row[8] == fromFile {
			row[14], row[15] = entry.File, int32(entry.Line)
		}
		row[16] = g.generation.pendingRestart[key]
		if about.Extra != "" {
			row[5] = about.Extra
		}
		switch d.Kind {
		case setting.Int:
			row[9], row[10] = strconv.FormatFloat(d.Min, 'f', -1, 64), strconv.FormatFloat(d.Max, 'f', -1, 64)
		case setting.Real:
			row[9], row[10] = fmt.Sprintf("%.6g", d.Min), fmt.Sprintf("%.6g", d.Max)
		}
		if d.Kind == setting.Enum {
			row[11] = d.Options
		}
		list = append(list, row)
	}
	return list
}

// fromFile is the source name of values from the configuration file.
const fromFile = "configuration file"

// source returns where a setting's value comes from, as pg_settings has it.
func (g *Values) source(d *setting.Setting, value string) string {
	key := strings.ToLower(d.Name)
	given, ok := g.generation.values[key]
	_, set := g.values[key]
	initial, began := g.initial[key]
	switch {
	case set && (g.explicit[key] || !began || value != initial):
		return "session"
	case g.sources[key] != "" && value == initial:
		return g.sources[key]
	case ok && value == given && g.generation.lines[key].Line > 0:
		return fromFile
	case ok && value == given && value != g.generation.local().value(key):
		return "cluster"
	case ok && value == given:
		return "command line"
	case value == d.Default:
		return "default"
	}
	return "session"
}

// resetValue returns the value to which RESET returns a setting.
func (g *Values) resetValue(d *setting.Setting) string {
	if v, ok := g.initial[strings.ToLower(d.Name)]; ok {
		return v
	}
	return d.Default
}

// ForExplain returns the non-default settings for EXPLAIN (SETTINGS).
func (g *Values) ForExplain() [][2]string {
	var out [][2]string
	all := setting.All()
	for i := range all {
		d := &all[i]
		switch d.Name {
		case "work_mem", "hash_mem_multiplier", "temp_buffers", "search_path", "effective_io_concurrency", "max_parallel_workers", "max_parallel_workers_per_gather":
		default:
			if !AffectsPlanner(d.Name) {
				continue
			}
		}
		if g.Setting(d.Name) != d.Default {
			out = append(out, [2]string{d.Name, g.show(d)})
		}
	}
	return out
}

// AffectsPlanner reports whether a setting is in a Query Tuning category.
func AffectsPlanner(name string) bool {
	return strings.HasPrefix(setting.Describe(name).Category, "Query Tuning")
}
