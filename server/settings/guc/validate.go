package guc

import (
	"cmp"
	"strings"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/locale"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/backup"
	"datapunk/server/runtime/call"
	"datapunk/server/web/acmecert"
	"datapunk/server/web/outbound"
	"datapunk/server/web/proxies"
	"datapunk/sql/introspect"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// settable checks that the user may change a setting now.
func (g *Values) settable(d *setting.Setting) error {
	switch d.Context {
	case setting.Internal:
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", d.Name)
	case setting.Reload:
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed now", d.Name)
	case setting.Backend, setting.SuperuserBackend:
		return errAfterStart(d)
	case setting.Startup:
		return pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed without restarting the server", d.Name)
	case setting.Superuser:
		return g.privileged(d)
	}
	return nil
}

// privileged checks that the user may set a superuser's setting.
func (g *Values) privileged(d *setting.Setting) error {
	if !g.env.Superuser() && !g.granted(d.Name, desc.SetParameter) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set parameter \"%s\"", d.Name)
	}
	return nil
}

// granted reports whether the user was granted a privilege on a setting.
func (g *Values) granted(name string, what desc.Privilege) bool {
	if g.env == nil {
		return false
	}
	snapshot, err := g.env.Catalog()
	if err != nil {
		return false
	}
	held, _ := privilege.Parameter(snapshot, name).Held(snapshot, g.env.User.OID)
	return held&what != 0
}

// InvalidValue returns the error for an invalid value.
func InvalidValue(d *setting.Setting, value string) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", d.Name, value)
}

// tableMethod rejects a setting that names no access method for tables.
func (g *Values) tableMethod(d *setting.Setting, name string) error {
	switch {
	case g.env == nil || name == "heap":
		return nil
	case access.Methods[name] != nil:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "access method \"%s\" is not of type %s", name, "TABLE")
	}
	if snapshot, err := g.env.Catalog(); err != nil || snapshot.Find(desc.Lookup{Class: desc.ClassAccessMethod, Name: name}) != nil {
		return err
	}
	return InvalidValue(d, name).WithDetail("Table access method \"%s\" does not exist.", name)
}

// hasTablespace reports whether there is one of a name. Before the session has a database it may be.
func (g *Values) hasTablespace(name string) bool {
	if g.env == nil || system.Named(desc.ClassTablespace, name) != 0 {
		return true
	}
	snapshot, err := g.env.Catalog()
	return err == nil && snapshot.Find(desc.Lookup{Class: desc.ClassTablespace, Name: name}) != nil
}

// validate checks a value and returns its canonical form.
func (g *Values) validate(d *setting.Setting, value string) (string, error) {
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
	case "datapunk.as_of":
		if value == "" {
			return "", nil
		}
		if g.env == nil {
			return "", InvalidValue(d, value).WithDetail("Only a session can set it.")
		}
		return g.env.CheckAsOf(d, value)
	case "datapunk.archive":
		if value == "" {
			return "", nil
		}
		_, err := backup.Open(value)
		return value, err
	case "datapunk.outbound_allow":
		_, err := outbound.ParseAllowList(value)
		return value, err
	case "datapunk.trusted_proxies":
		_, err := proxies.Parse(value)
		return value, err
	case "datapunk.acme_domains":
		_, err := acmecert.ParseDomains(value)
		return value, err
	case "datapunk.acme_directory":
		return value, acmecert.CheckDirectory(value)
	case "log_timezone":
		z, err := datetime.LoadZone(value)
		if err != nil {
			return "", InvalidValue(d, value)
		}
		return z.Name(), nil
	case "log_destination":
		for _, word := range format.SplitNames(value) {
			switch word {
			case "", "stderr", "csvlog", "jsonlog", "syslog":
			default:
				return "", InvalidValue(d, value).WithDetail("Unrecognized key word: \"%s\".", word)
			}
		}
	case "role", "session_authorization":
		return value, g.env.CheckRole(d.Name, value)
	case "DateStyle":
		return dateStyle(setting.Datestyle.In(g), value)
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
		if g.env == nil { // its existence depends on the database
			return value, nil
		}
		config, err := introspect.New(g.env.Env).RegIn("regconfig", value)
		if err != nil {
			return "", pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"default_text_search_config\": \"%s\"", value)
		}
		found, _, err := introspect.New(g.env.Env).Identify(desc.ClassTSConfig, config, 0)
		if err != nil || len(found.Names) < 2 {
			return "", err
		}
		return format.QuoteIdent(found.Names[0]) + "." + format.QuoteIdent(found.Names[1]), nil // roles and databases may keep it
	case "default_tablespace":
		if value != "" && !g.hasTablespace(value) {
			return "", InvalidValue(d, value).WithDetail("Tablespace \"%s\" does not exist.", value)
		}
	case "temp_tablespaces":
		for _, name := range format.SplitNames(value) {
			if name != "" && !g.hasTablespace(name) {
				return "", pgerr.Newf(pgerr.UndefinedObject, "tablespace \"%s\" does not exist", name)
			}
		}
	case "default_table_access_method":
		if value == "" {
			return "", InvalidValue(d, value).WithDetail("%s cannot be empty.", d.Name)
		}
		if err := g.tableMethod(d, value); err != nil {
			return "", err
		}
	case "restrict_nonsystem_relation_kind":
		for _, kind := range format.SplitNames(value) {
			if kind != "" && kind != "view" && kind != "foreign-table" {
				return "", InvalidValue(d, value).WithDetail("Unrecognized key word: \"%s\".", kind)
			}
		}
	case "createrole_self_grant":
		for _, option := range format.SplitNames(value) {
			if option != "" && option != "set" && option != "inherit" {
				return "", InvalidValue(d, value).WithDetail("Unrecognized key word: \"%s\".", option)
			}
		}
	case "lc_monetary":
		if _, known := locale.Find(value); !known {
			return "", InvalidValue(d, value)
		}
	}
	return normal, nil
}

// CheckStored validates a setting for ALTER ROLE or ALTER DATABASE SET, and returns its canonical name. A nil value is not checked.
func (g *Values) CheckStored(name string, value *string) (string, error) {
	d := setting.Find(strings.ToLower(name))
	switch {
	case d != nil:
	case !setting.Custom(name):
		return "", setting.Unknown(name)
	case !g.env.Superuser() && !g.granted(name, desc.SetParameter): // it may turn out to be one that matters
		return "", pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set parameter \"%s\"", name)
	default:
		return name, g.checkCustom(name, value)
	}
	if err := g.settableAtStart(d); value == nil || err != nil {
		return d.Name, err
	}
	if d.Name == "role" || d.Name == "session_authorization" {
		return d.Name, g.warnAboutRole(d.Name, *value)
	}
	if checkLocale(d, *value) != nil {
		unknown := InvalidValue(d, *value).WithDetail("The locale is unknown, and acts as \"C\".")
		unknown.Severity = "WARNING"
		g.env.Notice(unknown)
	}
	_, err := g.validate(d, *value)
	if what := objectSettings[d.Name]; what != "" && *value != "" && (pgerr.Is(err, pgerr.InvalidParameterValue) || pgerr.Is(err, pgerr.UndefinedObject)) {
		missing := pgerr.Newf(pgerr.UndefinedObject, "%s \"%s\" does not exist", what, *value)
		missing.Severity, err = "NOTICE", nil
		g.env.Notice(missing)
	}
	return d.Name, err
}

// objectSettings are the settings that name an object. It need not be there when the value is kept: a dump may make it later.
var objectSettings = map[string]string{"default_text_search_config": "text search configuration", "default_tablespace": "tablespace",
	"temp_tablespaces": "tablespace", "default_table_access_method": "table access method"}

// CheckParameter refuses to grant privileges on a setting that there cannot be.
func CheckParameter(name string) error {
	if setting.Find(name) == nil && !setting.Custom(name) {
		return pgerr.Newf(pgerr.InvalidName, "invalid parameter name \"%s\"", name)
	}
	return nil
}

// dateStyle merges a new value into the old one: a style, an order, or both. German brings its order with it, and what default says
// returns way to other words.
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

// warnAboutRole sends a notice if a stored role setting would be rejected at login.
func (g *Values) warnAboutRole(setting, name string) error {
	err := g.env.CheckRole(setting, name)
	if err == nil {
		return nil
	}
	e := pgerr.Of(err)
	e.Severity, e.Message = "NOTICE", strings.Replace(e.Message, "permission denied", "permission will be denied", 1)
	if e.Code != pgerr.InvalidParameterValue {
		e.Code = pgerr.SuccessfulCompletion
	}
	g.env.Notice(e)
	return nil
}
