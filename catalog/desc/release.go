package desc

import "strings"

// SessionUserChecked is the data API's setting by which a superuser confirms that a database's code does not expect
// session_user to be the request's role (decision 084).
const SessionUserChecked = "datapunk.api_session_user_checked"

// ReleaseMark is what release 0.5 and its dumps have in place of SessionUserChecked. It is no setting.
const ReleaseMark = "datapunk.compatible_release"

// ParseSetting splits a stored name=value entry, and translates a ReleaseMark. The entry itself is not rewritten, since
// nodes of release 0.5 read it during a rolling upgrade.
func ParseSetting(entry string) (name, value string) {
	switch name, value, _ = strings.Cut(entry, "="); {
	case !strings.EqualFold(name, ReleaseMark):
		return name, value
	case value == "0.4":
		return SessionUserChecked, "on"
	}
	return SessionUserChecked, "off"
}

// SessionUserEntry returns the entry of Config that sets SessionUserChecked, or "".
func (d *Database) SessionUserEntry() string {
	for _, entry := range d.Config {
		if name, _ := ParseSetting(entry); strings.EqualFold(name, SessionUserChecked) {
			return entry
		}
	}
	return ""
}
