package session

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strings"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/backup"
	"datapunk/server/call"
	"datapunk/server/setting"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// Setting is a setting's value, normalized.
func (s *Session) Setting(name string) string {
	d := setting.Find(name)
	if d == nil {
		return s.settings[strings.ToLower(name)]
	}
	if v, ok := s.settings[d.Key]; ok {
		return v
	}
	return d.Default
}

// show is a setting's value as SHOW prints it.
func (s *Session) show(d *setting.Setting) string { return d.Show(s.valueNow(d)) }

// valueNow is a setting's value, also of those that the transaction or the node has in place of the session.
func (s *Session) valueNow(d *setting.Setting) string {
	switch d.Name {
	case "transaction_isolation":
		if s.txn != nil {
			return levelName(s.txn.Options())
		}
		return knob.DefaultTransactionIsolation.In(s)
	case "transaction_read_only":
		if s.txn == nil {
			return onOff(knob.DefaultTransactionReadOnly.In(s) || s.engine.Follows())
		}
		return onOff(s.readOnly)
	case "in_hot_standby":
		return onOff(s.engine.Follows())
	case "transaction_deferrable":
		if s.txn == nil {
			return onOff(knob.DefaultTransactionDeferrable.In(s))
		}
		return onOff(s.txn.Options().Deferrable)
	}
	return s.Setting(d.Name)
}

// readsSettings tells who may see all settings.
func (s *Session) readsSettings() bool {
	snapshot, err := s.snapshot()
	return err == nil && privilege.Inherits(snapshot, s.user.OID, system.ReadAllSettings)
}

// mayShow checks that the user may see a setting.
func (s *Session) mayShow(d *setting.Setting) error {
	if !setting.Private(d.Name) || s.readsSettings() {
		return nil
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "must be superuser or have privileges of pg_read_all_settings to examine \"%s\"", d.Name)
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

// set changes a setting; local lasts until the transaction's end. start is for the
// startup message, which may set what clients cannot change later.
func (s *Session) set(name, value string, local, start bool) error {
	if err := s.steadfast(name); err != nil {
		return err
	}
	if d := setting.Find(name); d != nil {
		if err := s.settable(d); err != nil {
			return err
		}
	}
	return s.assign(name, value, local, start)
}

// assign is set without looking at who asks.
func (s *Session) assign(name, value string, local, start bool) error {
	key := strings.ToLower(name)
	d := setting.Find(key)
	if d == nil {
		if !setting.Custom(name) {
			return setting.Unknown(name)
		}
		s.remember(key, local)
		s.settings[key] = value
		return nil
	}
	normal, err := s.value(d, value)
	if err != nil {
		return err
	}
	if s.tentative && strings.HasPrefix(d.Name, "transaction_") { // it is for the statements that follow
		s.begin()
	}
	switch d.Name {
	case "transaction_isolation":
		return s.isolation(normal)
	case "transaction_read_only":
		return s.writing(normal == "on")
	case "transaction_deferrable":
		return s.postponable(normal == "on")
	case "session_authorization":
		s.leaveRole(local)
	}
	if !local && !start {
		if s.plain == nil {
			s.plain = map[string]int{}
		}
		s.plain[key]++
		s.claim(key, true)
	}
	old := s.Setting(key)
	_, set := s.settings[key] // that somebody has chosen the default counts too: see current.limited
	if _, passing := s.locals[key]; set && old == normal && !local && !passing {
		return nil
	}
	s.remember(key, local)
	if s.settings[key] = normal; !set || old != normal {
		s.changed(key)
	}
	if old == normal {
		return nil
	}
	s.apply(d)
	if d.Report && s.results != nil && !start {
		s.results.Parameter(d.Name, s.show(d))
	}
	return nil
}

// settable checks that the user may change a setting now.
func (s *Session) settable(d *setting.Setting) error {
	switch d.Context {
	case setting.Internal:
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", d.Name)
	case setting.Reload:
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed now", d.Name)
	case setting.Backend, setting.SuperuserBackend:
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be set after connection start", d.Name)
	case setting.Startup:
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed without restarting the server", d.Name)
	case setting.Superuser:
		if !s.superuser() && !s.granted(d.Name, desc.SetParameter) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set parameter \"%s\"", d.Name)
		}
	}
	return nil
}

// granted tells whether the user was granted a privilege on a setting.
func (s *Session) granted(name string, what desc.Privilege) bool {
	if s.engine == nil {
		return false
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return false
	}
	held, _ := privilege.Parameter(snapshot, name).Held(snapshot, s.user.OID)
	return held&what != 0
}

func invalidValue(d *setting.Setting, value string) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", d.Name, value)
}

// tableMethod refuses a setting that names no access method for tables.
func (s *Session) tableMethod(d *setting.Setting, name string) error {
	switch {
	case s.engine == nil || name == "heap":
		return nil
	case access.Methods[name] != nil:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "access method \"%s\" is not of type %s", name, "TABLE")
	}
	if snapshot, err := s.snapshot(); err != nil || snapshot.Find(desc.Lookup{Class: desc.ClassAccessMethod, Name: name}) != nil {
		return err
	}
	return invalidValue(d, name).WithDetail("Table access method \"%s\" does not exist.", name)
}

// hasTablespace tells whether there is one of a name. Before the session has a database it may be.
func (s *Session) hasTablespace(name string) bool {
	if s.engine == nil || system.Named(desc.ClassTablespace, name) != 0 {
		return true
	}
	snapshot, err := s.snapshot()
	return err == nil && snapshot.Find(desc.Lookup{Class: desc.ClassTablespace, Name: name}) != nil
}

// value checks a value and gives its usual form.
func (s *Session) value(d *setting.Setting, value string) (string, error) {
	normal, err := d.Normalize(value)
	if err != nil {
		return "", err
	}
	if d.Fixed && normal != d.Default {
		return "", pgerr.Unsupported("%s = %s", d.Name, normal)
	}
	switch d.Name {
	case "TimeZone":
		z, err := datetime.ParseZoneSetting(value)
		if err != nil {
			e := pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"TimeZone\": \"%s\"", value)
			if why := pgerr.Of(err).Detail; why != "" {
				e.WithDetail("%s", why)
			}
			return "", e
		}
		return z.Name(), nil
	case "plpgsql.extra_errors", "plpgsql.extra_warnings":
		return value, call.CheckExtra(d.Name, value)
	case asOfSetting:
		return s.asOfValue(d, value)
	case archiveSetting:
		if value == "" {
			return "", nil
		}
		_, err := backup.Open(value)
		return value, err
	case "log_timezone":
		z, err := datetime.LoadZone(value)
		if err != nil {
			return "", invalidValue(d, value)
		}
		return z.Name(), nil
	case "log_destination":
		for _, word := range format.SplitNames(value) {
			switch word {
			case "", "stderr", "csvlog", "jsonlog", "syslog":
			default:
				return "", invalidValue(d, value).WithDetail("Unrecognized key word: \"%s\".", word)
			}
		}
	case "role", "session_authorization":
		return value, s.mayBecome(d.Name, value)
	case "DateStyle":
		return dateStyle(knob.Datestyle.In(s), value)
	case "client_encoding":
		set := charset.Find(value)
		if set == nil {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"client_encoding\": \"%s\"", value)
		}
		if !set.Converts() {
			return "", pgerr.Newf(pgerr.FeatureNotSupported, "conversion between %s and %s is not supported", set.Name, charset.UTF8.Name)
		}
		return set.Name, nil
	case "default_text_search_config":
		if s.engine == nil { // whether there is one is a matter of the database
			return value, nil
		}
		config, err := s.inspect().RegIn("regconfig", value)
		if err != nil {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"default_text_search_config\": \"%s\"", value)
		}
		found, _, err := s.inspect().Identify(desc.ClassTSConfig, config, 0)
		if err != nil || len(found.Names) < 2 {
			return "", err
		}
		return format.QuoteIdent(found.Names[0]) + "." + format.QuoteIdent(found.Names[1]), nil // roles and databases may keep it
	case "default_tablespace":
		if value != "" && !s.hasTablespace(value) {
			return "", invalidValue(d, value).WithDetail("Tablespace \"%s\" does not exist.", value)
		}
	case "temp_tablespaces":
		for _, name := range format.SplitNames(value) {
			if name != "" && !s.hasTablespace(name) {
				return "", pgerr.Newf(pgerr.UndefinedObject, "tablespace \"%s\" does not exist", name)
			}
		}
	case "default_table_access_method":
		if value == "" {
			return "", invalidValue(d, value).WithDetail("%s cannot be empty.", d.Name)
		}
		if err := s.tableMethod(d, value); err != nil {
			return "", err
		}
	case "restrict_nonsystem_relation_kind":
		for _, kind := range format.SplitNames(value) {
			if kind != "" && kind != "view" && kind != "foreign-table" {
				return "", invalidValue(d, value).WithDetail("Unrecognized key word: \"%s\".", kind)
			}
		}
	case "lc_monetary":
		if !slices.Contains([]string{"", "C", "POSIX", "C.UTF-8", "C.utf8"}, value) {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"lc_monetary\": \"%s\"", value)
		}
	}
	return normal, nil
}

// check refuses to keep a setting for roles or databases that there is not, that the user may not change, or
// whose value it cannot have (nil: any), and gives the name's usual form.
func (s *Session) check(name string, value *string) (string, error) {
	d := setting.Find(strings.ToLower(name))
	switch {
	case d != nil:
	case !setting.Custom(name):
		return "", setting.Unknown(name)
	case !s.superuser() && !s.granted(name, desc.SetParameter): // it may turn out to be one that matters
		return "", pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set parameter \"%s\"", name)
	default:
		return name, nil
	}
	if err := s.settable(d); value == nil || err != nil {
		return d.Name, err
	}
	if d.Name == "role" || d.Name == "session_authorization" {
		return d.Name, s.foresee(d.Name, *value)
	}
	_, err := s.value(d, *value)
	if what := naming[d.Name]; what != "" && *value != "" && (pgerr.Is(err, pgerr.InvalidParameterValue) || pgerr.Is(err, pgerr.UndefinedObject)) {
		missing := pgerr.Newf(pgerr.UndefinedObject, "%s \"%s\" does not exist", what, *value)
		missing.Severity, err = "NOTICE", nil
		s.notice(missing)
	}
	return d.Name, err
}

// naming are the settings that name an object. It need not be there when the value is kept: a dump may make it later.
var naming = map[string]string{"default_text_search_config": "text search configuration", "default_tablespace": "tablespace",
	"temp_tablespaces": "tablespace", "default_table_access_method": "table access method"}

// changed notes that a setting has another value. An application's own changes nothing that the session keeps, and most
// others no plan. The epoch is a hash of the rest, so that plans are good again when the values are back: after SET LOCAL in each
// transaction, or around each call of a function with a search_path of its own.
func (s *Session) changed(key string) {
	d := setting.Find(key)
	if d == nil {
		return
	}
	if now := &s.settingsNow; key == "search_path" && now.sets == s.sets+1 { // functions set it for each of their calls, and current has nothing of it
		now.sets++
	}
	s.sets++
	if d.Aside() {
		return
	}
	value, set := s.settings[key]
	mark := int(maphash.Comparable(markSeed, valued{key, value, set}))
	if s.marks == nil {
		s.marks = map[string]int{}
	}
	s.epoch, s.marks[key] = s.epoch^s.marks[key]^mark, mark
}

// valued is a setting with its value.
type valued struct {
	key, value string
	set        bool
}

var markSeed = maphash.MakeSeed()

// undoable tells whether a change of a setting belongs to a transaction.
func (s *Session) undoable() bool { return s.txn != nil || s.tentative }

// claim notes whether a setting has a value of the session's own, which a reload leaves alone.
func (s *Session) claim(key string, own bool) {
	if s.own[key] == own {
		return
	}
	if s.own == nil {
		s.own = map[string]bool{}
	}
	if s.own[key] = own; s.undoable() {
		s.claims = append(s.claims, key)
	}
}

// remember keeps the value to restore: at the end of the transaction after SET
// LOCAL, at its rollback after SET.
func (s *Session) remember(key string, local bool) {
	if !s.undoable() {
		return
	}
	var old *string
	if v, ok := s.settings[key]; ok {
		old = &v
	}
	if local {
		if s.locals == nil {
			s.locals = map[string]*string{}
		}
		if _, ok := s.locals[key]; !ok {
			s.locals[key] = old
		}
		return
	}
	if v, ok := s.locals[key]; ok { // SET LOCAL before it is over
		old = v
		delete(s.locals, key)
	}
	if s.before == nil {
		s.before = map[string]*string{}
	}
	if _, ok := s.before[key]; !ok {
		s.before[key] = old
	}
}

func (s *Session) restore(key string, old *string) {
	if now, ok := s.settings[key]; ok == (old != nil) && (!ok || now == *old) {
		return
	}
	switch {
	case old != nil:
		s.settings[key] = *old
	case setting.Find(key) == nil:
		s.settings[key] = "" // a custom one that was set stays known
	default:
		delete(s.settings, key)
	}
	s.changed(key)
	if d := setting.Find(key); d != nil {
		s.apply(d)
		if d.Report && s.results != nil {
			s.results.Parameter(d.Name, s.show(d))
		}
	}
}

// checkParameter refuses to grant privileges on a setting that there cannot be.
func checkParameter(name string) error {
	if setting.Find(name) == nil && !setting.Custom(name) {
		return pgerr.Newf(pgerr.InvalidName, "invalid parameter name \"%s\"", name)
	}
	return nil
}

// reset returns a setting to its value at the start of the session.
func (s *Session) reset(name string) error {
	if err := s.steadfast(name); err != nil {
		return err
	}
	d := setting.Find(name)
	if d == nil && !setting.Custom(name) {
		return setting.Unknown(name)
	}
	if d != nil {
		if err := s.settable(d); err != nil {
			return err
		}
	}
	s.restart(d, strings.ToLower(name))
	return nil
}

// restart gives a setting the value that it had at the start of the session.
func (s *Session) restart(d *setting.Setting, key string) {
	if key == "session_authorization" {
		s.leaveRole(false)
	}
	s.claim(key, false)
	s.remember(key, false)
	switch v, ok := s.initial[key]; {
	case ok:
		s.settings[key] = v
	case d == nil:
		s.settings[key] = "" // see restore
	default:
		delete(s.settings, key)
	}
	s.changed(key)
	if d != nil {
		s.apply(d)
		if d.Report {
			s.results.Parameter(d.Name, s.show(d))
		}
	}
}

// apply brings a setting into effect.
func (s *Session) apply(d *setting.Setting) {
	switch d.Name {
	case "deadlock_timeout":
		if s.txn != nil {
			o := s.txn.Options()
			o.DeadlockAfter = s.current().options.DeadlockAfter
			s.txn.SetOptions(o)
		}
	case "TimeZone":
		if z, err := datetime.ParseZoneSetting(knob.Timezone.In(s)); err == nil {
			s.style.Zone = z
		}
	case "DateStyle":
		style, order, _ := strings.Cut(knob.Datestyle.In(s), ", ")
		s.style.DateStyle = map[string]datetime.DateStyle{"ISO": datetime.StyleISO, "SQL": datetime.StyleSQL, "Postgres": datetime.StylePostgres, "German": datetime.StyleGerman}[style]
		s.style.DateOrder = map[string]datetime.DateOrder{"MDY": datetime.MDY, "DMY": datetime.DMY, "YMD": datetime.YMD}[order]
	case "IntervalStyle":
		s.style.IntervalStyle = map[string]datetime.IntervalStyle{"postgres": datetime.IntervalPostgres, "postgres_verbose": datetime.IntervalPostgresVerbose,
			"sql_standard": datetime.IntervalSQLStandard, "iso_8601": datetime.IntervalISO8601}[knob.Intervalstyle.In(s)]
	case "extra_float_digits":
		s.format.ExtraFloatDigits = int(knob.ExtraFloatDigits.In(s))
	case "client_encoding":
		if s.encoding, s.format.Client = charset.Find(knob.ClientEncoding.In(s)), nil; !s.encoding.Plain() {
			s.format.Client = s.encoding
		}
	case "role", "session_authorization":
		s.become()
	case "tcp_keepalives_idle", "tcp_keepalives_interval", "tcp_keepalives_count", "tcp_user_timeout":
		if s.onKeepalives != nil {
			s.onKeepalives(s.keepalives())
		}
	case "array_nulls":
		s.format.NoArrayNulls = !knob.ArrayNulls.In(s)
	case "quote_all_identifiers":
		s.format.QuoteAll = knob.QuoteAllIdentifiers.In(s)
	case "xmloption":
		s.format.XMLDocument = knob.Xmloption.In(s) == "document"
	case "xmlbinary":
		s.format.XMLHex = knob.Xmlbinary.In(s) == "hex"
	case "bytea_output":
		s.format.ByteaEscape = knob.ByteaOutput.In(s) == "escape"
	}
}

// fromEncoding brings text of a character set to UTF8.
func fromEncoding(name string, text []byte) ([]byte, error) {
	set := charset.Find(name)
	if set == nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid encoding name \"%s\"", name)
	}
	return set.Decode(text)
}

// dateStyle merges a new value into the old one: a style, an order, or both. German brings its order
// with it, and what default says gives way to other words.
func dateStyle(old, value string) (string, error) {
	invalid := pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"DateStyle\": \"%s\"", value)
	var style, order string
	var weakStyle, weakOrder string
	words := strings.Split(value, ",")
	if strings.TrimSpace(value) == "" {
		words = nil
	}
	for _, word := range words {
		word = strings.TrimSpace(word)
		if inner := strings.Trim(word, `"`); len(inner) == len(word)-2 {
			word = inner
		}
		if word == "" || strings.ContainsAny(word, " \t\n\"") {
			return "", invalid.WithDetail("List syntax is invalid.")
		}
		newStyle, newOrder := "", ""
		switch upper := strings.ToUpper(word); {
		case upper == "ISO", upper == "SQL":
			newStyle = upper
		case strings.HasPrefix(upper, "POSTGRES"):
			newStyle = "Postgres"
		case upper == "GERMAN":
			newStyle, weakOrder = "German", "DMY"
		case upper == "MDY", upper == "US", strings.HasPrefix(upper, "NONEURO"):
			newOrder = "MDY"
		case upper == "DMY", strings.HasPrefix(upper, "EURO"):
			newOrder = "DMY"
		case upper == "YMD":
			newOrder = "YMD"
		case upper == "DEFAULT":
			weakStyle, weakOrder = "ISO", "MDY"
		default:
			return "", invalid.WithDetail("Unrecognized key word: \"%s\".", strings.ToLower(word))
		}
		if style != "" && newStyle != "" && style != newStyle || order != "" && newOrder != "" && order != newOrder {
			return "", invalid.WithDetail("Conflicting \"datestyle\" specifications.")
		}
		style, order = cmp.Or(newStyle, style), cmp.Or(newOrder, order)
	}
	oldStyle, oldOrder, _ := strings.Cut(old, ", ")
	return cmp.Or(style, weakStyle, oldStyle) + ", " + cmp.Or(order, weakOrder, oldOrder), nil
}
