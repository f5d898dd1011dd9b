package guc

import (
	"datapunk/internal/locale"
	"datapunk/internal/setting"
)

// checkLocale refuses an unknown locale for lc_numeric and lc_time. It is apart from validate because releases up to 0.4 took any name:
// what files, catalogs, dumps and connection strings have must remain usable, and acts as C.
func checkLocale(d *setting.Setting, value string) error {
	if d.Name == "lc_numeric" || d.Name == "lc_time" {
		if _, known := locale.Find(value); !known {
			return InvalidValue(d, value)
		}
	}
	return nil
}
