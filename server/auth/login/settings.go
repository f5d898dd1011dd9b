package login

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/resource/governor"
	"datapunk/server/settings/guc"
)

// configsOf lists the settings of all roles, of a database, of a role, and of the role in the database.
func configsOf(shared catalog.Snapshot, role *desc.Role, db *desc.Database) [][]string {
	return [][]string{shared.Role(desc.Superuser).AllConfig, db.Config, role.Config, db.RoleConfig[strconv.FormatUint(uint64(role.OID), 10)]}
}

// ApplyStored applies the settings of a role and a database, and warns of those that are no longer valid.
func ApplyStored(vars *guc.Values, shared catalog.Snapshot, role *desc.Role, db *desc.Database, warn func(*pgerr.Error)) {
	for i, list := range configsOf(shared, role, db) {
		for _, c := range list {
			name, value := desc.ParseSetting(c)
			source := [...]string{"global", "database", "user", "database user"}[i]
			if err := vars.SetInitial(name, value, source); err != nil { // privileges were checked when it was stored
				e := pgerr.Of(err)
				e.Severity = "WARNING"
				warn(e)
			}
		}
	}
}

// ApplyAuthenticator applies an authenticator's settings, except for those that the session's role has itself.
func ApplyAuthenticator(vars *guc.Values, shared catalog.Snapshot, role, authenticator *desc.Role, db *desc.Database) {
	const ofRole = 2 // where the role's settings begin in the result of configsOf
	keep := map[string]bool{"role": true, "session_authorization": true, "application_name": true, "client_encoding": true}
	for _, entry := range slices.Concat(configsOf(shared, role, db)[ofRole:]...) {
		key, _, _ := strings.Cut(entry, "=")
		keep[strings.ToLower(key)] = true
	}
	libraries := setting.SessionPreloadLibraries.In(vars)
	for _, entry := range slices.Concat(configsOf(shared, authenticator, db)[ofRole:]...) {
		key, value, _ := strings.Cut(entry, "=")
		if key = strings.ToLower(key); key == "session_preload_libraries" && keep[key] {
			value = strings.Trim(value+", "+libraries, ", ")
		} else if keep[key] || governor.IsQuota(key) {
			continue
		}
		_ = vars.SetInitial(key, value, "user") // as at a login, a value that is no longer valid is left out
	}
}
