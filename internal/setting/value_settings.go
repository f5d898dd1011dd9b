package setting

// ValueSettings names the built-in settings, apart from search_path, on which the value of an expression may depend.
var ValueSettings = []string{"TimeZone", "DateStyle", "IntervalStyle", "extra_float_digits", "bytea_output", "xmlbinary", "xmloption",
	"array_nulls", "default_text_search_config", "lc_monetary", "lc_numeric", "lc_time"}
