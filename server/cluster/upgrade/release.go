package upgrade

import (
	"datapunk/catalog/desc"
	"datapunk/ext"
)

// Every server knows the setting, even without the data API, since dumps of release 0.5 set it.
func init() {
	ext.Register(ext.Extension{Name: "datapunk_release", Settings: []ext.Setting{{
		Name: desc.ReleaseSetting, Kind: "enum", Default: "0.4", Context: "superuser", Options: []string{"0.3", "0.4", "unknown"},
		About: "Confirms with 0.4 that the data API may serve a database from release 0.3. It selects no behavior.",
	}}})
}
