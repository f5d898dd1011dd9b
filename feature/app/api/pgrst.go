package api

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/format"
)

// PostgREST's in-database configuration: the pgrst.* settings of the authenticator.

const preConfigSetting = "pgrst.db_pre_config"

// pgrstSettings apply a value, or report false if it is invalid. None of them exposes a schema or admits a client (A1).
var pgrstSettings = map[string]func(c *Config, value string) bool{
	preConfigSetting: func(*Config, string) bool { return true }, // configure calls the function
	"pgrst.db_pre_request": func(c *Config, value string) bool {
		if value != "" && !strings.HasSuffix(hookSeparator+c.PreRequest, hookSeparator+callOf(value)) {
			c.Hooks = append(c.Hooks, callOf(value))
		}
		return true
	},
	"pgrst.db_max_rows": func(c *Config, value string) bool {
		n, _ := strconv.ParseInt(value, 10, 62) // 0 if it is invalid
		if n > 0 && (c.MaxRows == 0 || n < c.MaxRows) {
			c.MaxRows = n
		}
		return n > 0 || value == ""
	},
	"pgrst.db_aggregates_enabled": func(c *Config, value string) bool { return setBool(&c.Aggregates, value) },
	"pgrst.db_plan_enabled":       func(c *Config, value string) bool { return setBool(&c.Plans, value) },
	"pgrst.db_extra_search_path": func(c *Config, value string) bool {
		c.ExtraSearchPath = splitList(value)
		return true
	},
	"pgrst.db_schemas": func(c *Config, value string) bool {
		if listed := splitList(value); listed != nil {
			c.Schemas = slices.DeleteFunc(listed, func(name string) bool { return !slices.Contains(c.Schemas, name) })
		}
		return true
	},
	"pgrst.jwt_aud": func(c *Config, value string) bool {
		if value != "" && c.verifier != nil {
			c.verifier.audiences = append(c.verifier.audiences, value)
		}
		return true
	},
}

// unsupportedSettings are the others that PostgREST takes from a pre-config function.
var unsupportedSettings = strings.Fields(`pgrst.db_anon_role pgrst.db_hoisted_tx_settings pgrst.db_prepared_statements pgrst.db_root_spec pgrst.db_tx_end
	pgrst.jwt_cache_max_lifetime pgrst.jwt_role_claim_key pgrst.jwt_secret pgrst.jwt_secret_is_base64 pgrst.openapi_mode pgrst.openapi_security_active
	pgrst.openapi_server_proxy_uri pgrst.server_cors_allowed_origins pgrst.server_timing_enabled pgrst.server_trace_header`)

func splitList(value string) (names []string) {
	for name := range strings.SplitSeq(value, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	return names
}

func setBool(option *bool, value string) bool {
	on, err := strconv.ParseBool(value)
	if err == nil {
		*option = on
	}
	return err == nil
}

// callOf returns the call of a function. As in PostgREST, its name is unquoted and case-sensitive.
func callOf(function string) string {
	if schema, name, qualified := strings.Cut(function, "."); qualified {
		return format.QuoteIdent(schema) + "." + format.QuoteIdent(name) + "()"
	}
	return ext.QuoteName(function) + "()"
}

// authenticator is the role as which PostgREST would log in. It is zero if there is none.
type authenticator struct {
	role     ext.Name
	settings []string // NAME=VALUE, with those for the database last
}

func findAuthenticator(c catalog.Snapshot, name, database string) (a authenticator) {
	role, _ := c.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role)
	if db := catalog.DatabaseNamed(c, database); role != nil && db != nil {
		a.role = ext.Name{OID: role.OID, Name: role.Name}
		a.settings = slices.Concat(role.Config, db.RoleConfig[a.key()])
	}
	return a
}

// key returns the role's key in desc.Database.RoleConfig.
func (a authenticator) key() string { return strconv.FormatUint(uint64(a.role.OID), 10) }

// configure applies the role's settings to c, and where it has none those that its pre-config function sets.
func (a authenticator) configure(ctx context.Context, h ext.Host, database string, c *Config) error {
	values := map[string]string{}
	for _, entry := range a.settings {
		name, value, _ := strings.Cut(entry, "=")
		values[strings.ToLower(name)] = value
	}
	if function := values[preConfigSetting]; function != "" {
		conn, err := h.ConnectClient(database, a.role, application)
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := conn.BeginReadOnly(ctx); err != nil {
			return err
		}
		if _, err := conn.Exec(ctx, "SELECT "+callOf(function)); err != nil {
			return err
		}
		for _, name := range slices.AppendSeq(slices.Clone(unsupportedSettings), maps.Keys(pgrstSettings)) {
			if _, set := values[name]; set || conn.Current(name) == "" {
				continue
			}
			values[name] = conn.Current(name)
			if err := checkSetting(name + "=" + values[name]); err != nil {
				return err.WithDetail("The function %s sets it.", function)
			}
		}
	}
	for name, value := range values {
		if apply := pgrstSettings[name]; apply != nil {
			apply(c, value)
		}
	}
	return nil
}

const settingsHint = "Use datapunk.configure_api or datapunk.set_jwt_secret."

// checkSetting fails for an entry NAME=VALUE of the authenticator that is meant for PostgREST and cannot be applied.
func checkSetting(entry string) *pgerr.Error {
	name, value, _ := strings.Cut(entry, "=")
	name = strings.ToLower(name)
	switch apply := pgrstSettings[name]; {
	case apply == nil && strings.HasPrefix(name, "pgrst."):
		return pgerr.Newf(pgerr.FeatureNotSupported, "the data API does not support %s", name).WithHint(settingsHint)
	case apply != nil && !apply(new(Config), value):
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\"", name)
	}
	return nil
}

// ignoredSettings reports such entries from before the database was served.
func ignoredSettings(s ext.Session) (list []ext.Problem, err error) {
	c, err := s.Catalog()
	if err != nil || c.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return nil, err
	}
	a := findAuthenticator(c, s.Setting(authenticatorSetting), s.Database().Name)
	for _, entry := range a.settings {
		if name, _, _ := strings.Cut(entry, "="); checkSetting(entry) != nil {
			list = append(list, ext.Problem{Kind: "data API", Name: name, State: "of role " + a.role.Name + " cannot be applied", Failing: true,
				Hint: "Reset it. " + settingsHint})
		}
	}
	return list, nil
}

// checkNewSettings refuses new pgrst.* settings of the authenticator that would not act. Those of other roles, or from a database without
// the API, only draw a warning, since a PostgREST server may read them.
func checkNewSettings(s ext.Session, c *ext.DDLCommand) (err error) {
	served := c.After.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) != nil
	check := func(before, after []string, ofAuthenticator bool) {
		for _, entry := range after {
			name, _, _ := strings.Cut(entry, "=")
			if name = strings.ToLower(name); !strings.HasPrefix(name, "pgrst.") || slices.Contains(before, entry) {
				continue
			}
			e := pgerr.Newf(pgerr.Warning, "the data API ignores this setting of %s", name)
			switch refusal := checkSetting(entry); {
			case !ofAuthenticator:
				e = e.WithHint("Set it for the role that %s names.", authenticatorSetting)
			case refusal != nil && served:
				err = refusal
				continue
			case refusal == nil:
				continue
			}
			e.Severity = "WARNING"
			s.Notice(e)
		}
	}
	for _, id := range c.Changed {
		switch after := c.After.Get(id.Class, id.OID).(type) {
		case *desc.Role:
			if before := c.Before.Role(id.OID); before != nil {
				check(before.AllConfig, after.AllConfig, false)
				check(before.Config, after.Config, after.Name == s.Setting(authenticatorSetting))
			}
		case *desc.Database:
			if before, ok := c.Before.Get(id.Class, id.OID).(*desc.Database); ok {
				check(before.Config, after.Config, false)
				a := findAuthenticator(c.After, s.Setting(authenticatorSetting), after.Name)
				for role, settings := range after.RoleConfig {
					check(before.RoleConfig[role], settings, role == a.key())
				}
			}
		}
	}
	return err
}
