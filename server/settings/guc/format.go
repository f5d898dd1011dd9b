package guc

import (
	"strings"

	"datapunk/internal/locale"
	"datapunk/internal/setting"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// ApplyFormat copies a setting into f if it affects the input or output of values.
func (g *Values) ApplyFormat(d *setting.Setting, f *format.Context) {
	switch d.Name {
	case LevelSetting:
		f.Level = Level(g)
		f.Datetime.Level = f.Level
	case "TimeZone":
		if z, err := datetime.ParseZoneSetting(setting.Timezone.In(g)); err == nil {
			f.Datetime.Zone = z
		}
	case "DateStyle":
		style, order, _ := strings.Cut(setting.Datestyle.In(g), ", ")
		f.Datetime.DateStyle = map[string]datetime.DateStyle{"ISO": datetime.StyleISO, "SQL": datetime.StyleSQL, "Postgres": datetime.StylePostgres, "German": datetime.StyleGerman}[style]
		f.Datetime.DateOrder = map[string]datetime.DateOrder{"MDY": datetime.MDY, "DMY": datetime.DMY, "YMD": datetime.YMD}[order]
	case "IntervalStyle":
		f.Datetime.IntervalStyle = map[string]datetime.IntervalStyle{"postgres": datetime.IntervalPostgres, "postgres_verbose": datetime.IntervalPostgresVerbose,
			"sql_standard": datetime.IntervalSQLStandard, "iso_8601": datetime.IntervalISO8601}[setting.Intervalstyle.In(g)]
	case "lc_monetary":
		f.Locales.Monetary, _ = locale.Find(setting.LcMonetary.In(g))
	case "lc_numeric":
		f.Locales.Numeric, _ = locale.Find(setting.LcNumeric.In(g))
	case "lc_time":
		f.Datetime.Locale, _ = locale.Find(setting.LcTime.In(g))
	case "extra_float_digits":
		f.ExtraFloatDigits = int(setting.ExtraFloatDigits.In(g))
	case "array_nulls":
		f.NoArrayNulls = !setting.ArrayNulls.In(g)
	case "quote_all_identifiers":
		f.QuoteAll = setting.QuoteAllIdentifiers.In(g)
	case "xmloption":
		f.XMLDocument = setting.Xmloption.In(g) == "document"
	case "xmlbinary":
		f.XMLHex = setting.Xmlbinary.In(g) == "hex"
	case "bytea_output":
		f.ByteaEscape = setting.ByteaOutput.In(g) == "escape"
	}
}
