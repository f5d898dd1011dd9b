package ddl

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// subscriptionOptions has the options that a statement specifies for a subscription. The others are nil.
type subscriptionOptions struct {
	flags    map[string]*bool
	texts    map[string]*string
	parallel bool // streaming = parallel
}

func (o *subscriptionOptions) on(name string, usual bool) bool {
	if v := o.flags[name]; v != nil {
		return *v
	}
	return usual
}

// subscriptionOptions parses WITH (…), and accepts only the known names.
func (b *Binder) subscriptionOptions(list []*pg.Node, known ...string) (*subscriptionOptions, error) {
	o := &subscriptionOptions{flags: map[string]*bool{}, texts: map[string]*string{}}
	for _, n := range list {
		d := n.GetDefElem()
		switch {
		case !slices.Contains(known, d.Defname):
			return nil, pgerr.Newf(pgerr.SyntaxError, "unrecognized subscription parameter: \"%s\"", d.Defname)
		case o.flags[d.Defname] != nil || o.texts[d.Defname] != nil:
			return nil, b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
		case d.Defname == "origin":
			text := strings.ToLower(optionText(d.Arg))
			if text != "none" && text != "any" {
				return nil, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized origin value: \"%s\"", optionText(d.Arg))
			}
			o.texts[d.Defname] = &text
		case d.Defname == "streaming" && d.Arg != nil && strings.EqualFold(optionText(d.Arg), "parallel"):
			o.parallel = true
			o.flags[d.Defname] = &o.parallel
		case d.Defname == "slot_name", d.Defname == "synchronous_commit", d.Defname == "lsn":
			text := optionText(d.Arg)
			if d.Defname == "slot_name" && text != "none" {
				if err := SlotName(text); err != nil {
					return nil, err
				}
			}
			if d.Defname == "synchronous_commit" {
				if _, err := b.CheckSetting(d.Defname, &text); err != nil {
					return nil, err
				}
			}
			o.texts[d.Defname] = &text
		default:
			on, err := boolOption(d)
			if err != nil {
				return nil, err
			}
			o.flags[d.Defname] = &on
		}
	}
	return o, nil
}

// SlotName checks the name of a replication slot.
func SlotName(name string) error {
	switch {
	case name == "":
		return pgerr.Newf(pgerr.InvalidName, "replication slot name \"%s\" is too short", name)
	case len(name) > 63:
		return pgerr.Newf(pgerr.NameTooLong, "replication slot name \"%s\" is too long", name)
	case strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") != "":
		return pgerr.Newf(pgerr.InvalidName, "replication slot name \"%s\" contains invalid character", name).
			WithHint("Replication slot names may only contain lower case letters, numbers, and the underscore character.")
	}
	return nil
}

// apply copies the options to the subscription's descriptor.
func (o *subscriptionOptions) apply(s *desc.Subscription) {
	s.Binary, s.Stream, s.DisableOnError = o.on("binary", s.Binary), o.on("streaming", s.Stream), o.on("disable_on_error", s.DisableOnError)
	s.AsTableOwner, s.PasswordRequired = !o.on("run_as_owner", !s.AsTableOwner), o.on("password_required", s.PasswordRequired)
	s.Failover = o.on("failover", s.Failover)
	if o.flags["streaming"] != nil {
		s.Parallel = o.parallel
	}
	if origin := o.texts["origin"]; origin != nil {
		s.NoOrigin = *origin == "none"
	}
	if name := o.texts["slot_name"]; name != nil {
		if s.Slot = name; *name == "none" {
			s.Slot = nil
		}
	}
	if level := o.texts["synchronous_commit"]; level != nil {
		s.Commit = *level
	}
}

// createSubscription binds CREATE SUBSCRIPTION.
func (b *Binder) createSubscription(n *pg.CreateSubscriptionStmt) (logical.Utility, error) {
	o, err := b.subscriptionOptions(n.Options, "connect", "enabled", "create_slot", "slot_name", "copy_data", "synchronous_commit", "binary", "streaming", "two_phase",
		"disable_on_error", "origin", "run_as_owner", "password_required", "failover")
	if err != nil {
		return nil, err
	}
	exclusive := func(one, other string) error {
		return pgerr.Newf(pgerr.SyntaxError, "%s and %s are mutually exclusive options", one, other)
	}
	connects := o.on("connect", true)
	for _, name := range []string{"enabled", "create_slot", "copy_data"} {
		if !connects && o.on(name, false) {
			return nil, exclusive("connect = false", name+" = true")
		}
	}
	s := &desc.Subscription{Plain: desc.Plain{Name: n.Subname}, Connection: n.Conninfo, Slot: &n.Subname, TwoPhase: o.on("two_phase", false)}
	restricted := compat.SubscriptionOwners.In(b.Format.Level) || !privilege.Superuser(b.Catalog, b.User)
	s.Owner, s.AsTableOwner, s.PasswordRequired = b.User, restricted, restricted
	if compat.ParallelStreaming.In(b.Format.Level) {
		s.Stream, s.Parallel = true, true
	}
	o.apply(s)
	for _, name := range []string{"enabled", "create_slot"} {
		switch given := o.flags[name]; {
		case s.Slot != nil:
		case given != nil && *given:
			return nil, exclusive("slot_name = NONE", name+" = true")
		case given == nil && connects:
			return nil, pgerr.Newf(pgerr.SyntaxError, "subscription with slot_name = NONE must also set %s = false", name)
		}
	}
	if err := b.mayCreateSubscription(s); err != nil {
		return nil, err
	}
	if b.Catalog.Find(s.Lookup()) != nil {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "subscription \"%s\" already exists", s.Name)
	}
	if err := b.checkConnection(s); err != nil {
		return nil, err
	}
	if s.Publications, err = checkDistinctPublications(bind.Names(n.Publication)); err != nil {
		return nil, err
	}
	if connects {
		if s.TwoPhase {
			return nil, pgerr.Unsupported("a subscription with two_phase")
		}
		s.Enabled = o.on("enabled", true)
		r := &logical.Refresh{Subscription: s, Named: s.Publications, Copy: o.on("copy_data", true), CreateSlot: o.on("create_slot", true)}
		if r.CreateSlot {
			r.Alone = "CREATE SUBSCRIPTION ... WITH (create_slot = true)"
		}
		return &logical.CreatePlain{What: "SUBSCRIPTION", Object: s, Refresh: r}, nil
	}
	return &logical.CreatePlain{What: "SUBSCRIPTION", Object: s, Done: func() {
		if compat.SubscriptionOwners.In(b.Format.Level) {
			b.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: "subscription was created, but is not connected",
				Hint: "To initiate replication, you must manually create the replication slot, enable the subscription, and refresh the subscription."})
			return
		}
		b.warning(pgerr.Warning, "tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to subscribe the tables")
	}}, nil
}

// checkDistinctPublications rejects a list with a duplicate publication.
func checkDistinctPublications(list []string) ([]string, error) {
	for i, name := range list {
		if slices.Contains(list[:i], name) {
			return nil, pgerr.Newf(pgerr.DuplicateObject, "publication name \"%s\" used more than once", name)
		}
	}
	return list, nil
}

// conninfoKeywords are the names in a connection string: those of libpq, of later versions too, and those that our driver adds.
// A misspelt host would otherwise mean the default one.
var conninfoKeywords = strings.Fields(`application_name channel_binding client_encoding connect_timeout database dbname
	fallback_application_name gssencmode gsslib host hostaddr keepalives keepalives_count keepalives_idle keepalives_interval krbspn
	krbsrvname max_protocol_version min_protocol_version options passfile password port replication require_auth requirepeer requiressl
	service servicefile ssl_max_protocol_version ssl_min_protocol_version sslcert sslcompression sslcrl sslcrldir sslkey sslmode
	sslnegotiation sslpassword sslrootcert sslsni target_session_attrs tcp_user_timeout user`)

// conninfoPassword checks the form of a connection string, a URI or name=value pairs, and returns its password.
func conninfoPassword(text string) (password string, err error) {
	if strings.HasPrefix(text, "postgresql://") || strings.HasPrefix(text, "postgres://") {
		if u, err := url.Parse(text); err == nil {
			password, _ = u.User.Password()
			password = cmp.Or(u.Query().Get("password"), password)
		}
		return password, nil
	}
	for rest := strings.TrimSpace(text); rest != ""; rest = strings.TrimSpace(rest) {
		name, value, ok := strings.Cut(rest, "=")
		if name = strings.TrimSpace(name); !ok || strings.ContainsAny(name, " \t\n") {
			return "", pgerr.Newf(pgerr.SyntaxError, "invalid connection string syntax: missing \"=\" after \"%s\" in connection info string\n", strings.Fields(rest)[0])
		}
		if !slices.Contains(conninfoKeywords, name) {
			return "", pgerr.Newf(pgerr.SyntaxError, "invalid connection string syntax: invalid connection option \"%s\"\n", name)
		}
		value = strings.TrimLeft(value, " \t\n")
		quoted := strings.HasPrefix(value, "'")
		end, unescaped := 0, []byte(nil)
		if quoted {
			end = 1
		}
		for ; end < len(value) && (quoted && value[end] != '\'' || !quoted && !strings.ContainsRune(" \t\n", rune(value[end]))); end++ {
			if value[end] == '\\' {
				end++
			}
			unescaped = append(unescaped, value[end:min(end+1, len(value))]...)
		}
		if quoted && end >= len(value) {
			return "", pgerr.New(pgerr.SyntaxError, "invalid connection string syntax: unterminated quoted string in connection info string\n")
		}
		if quoted {
			end++
		}
		if name == "password" {
			password = string(unescaped)
		}
		rest = value[min(end, len(value)):]
	}
	return password, nil
}

// RequiredPassword returns the password in a connection string, which must have one.
func RequiredPassword(connection string) (string, error) {
	password, err := conninfoPassword(connection)
	if err == nil && password == "" {
		err = pgerr.New(pgerr.SREProhibitedSqlStatementAttempted, "password is required").
			WithDetail("Non-superusers must provide a password in the connection string.")
	}
	return password, err
}

func (b *Binder) checkConnection(s *desc.Subscription) error {
	check := conninfoPassword
	if s.PasswordRequired && !privilege.Superuser(b.Catalog, s.Owner) {
		check = RequiredPassword
	}
	_, err := check(s.Connection)
	return err
}

func (b *Binder) mayCreateSubscription(s *desc.Subscription) error {
	switch {
	case privilege.Inherits(b.Catalog, b.User, desc.CreateSubscriptionRole):
		db := b.Catalog.Get(desc.ClassDatabase, b.Catalog.Database()).(*desc.Database)
		return cmp.Or(privilege.Database(db).Allows(b.Catalog, b.User, desc.Create), privilege.CheckPasswordOption(b.Catalog, b.User, s))
	case compat.SubscriptionOwners.In(b.Format.Level):
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to create subscription").
			WithDetail(`Only roles with privileges of the "pg_create_subscription" role may create subscriptions.`)
	}
	return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to create subscriptions")
}

// alterSubscription binds ALTER SUBSCRIPTION.
func (b *Binder) alterSubscription(n *pg.AlterSubscriptionStmt) (logical.Utility, error) {
	id, err := b.plainNamed(desc.ClassSubscription, n.Subname)
	if err != nil {
		return nil, err
	}
	if s := b.Catalog.Get(id.Class, id.OID).(*desc.Subscription); compat.SubscriptionOwners.In(b.Format.Level) &&
		privilege.Inherits(b.Catalog, b.User, s.Owner) {
		if err := privilege.CheckPasswordOption(b.Catalog, b.User, s); err != nil {
			return nil, err
		}
	}
	a := &logical.AlterPlain{What: "SUBSCRIPTION", Object: id}
	change := func(fn func(*desc.Subscription) error) (logical.Utility, error) {
		a.Change = func(o desc.PlainObject) error { return fn(o.(*desc.Subscription)) }
		return a, nil
	}
	switch n.Kind {
	case pg.AlterSubscriptionType_ALTER_SUBSCRIPTION_OPTIONS:
		o, err := b.subscriptionOptions(n.Options, "slot_name", "synchronous_commit", "binary", "streaming",
			"disable_on_error", "origin", "run_as_owner", "password_required", "failover")
		if err != nil {
			return nil, err
		}
		if o.flags["failover"] != nil {
			s := *b.Catalog.Get(id.Class, id.OID).(*desc.Subscription)
			o.apply(&s)
			a.Refresh = &logical.Refresh{Subscription: &s, AlterSlot: true, Alone: "ALTER SUBSCRIPTION ... SET (failover)"}
		}
		return change(func(s *desc.Subscription) error {
			if o.apply(s); s.Slot == nil && s.Enabled {
				return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot set slot_name = NONE for enabled subscription")
			}
			if o.flags["password_required"] != nil {
				return privilege.CheckPasswordOption(b.Catalog, b.User, s)
			}
			return nil
		})
	case pg.AlterSubscriptionType_ALTER_SUBSCRIPTION_ENABLED:
		o, err := b.subscriptionOptions(n.Options, "enabled")
		if err != nil {
			return nil, err
		}
		return change(func(s *desc.Subscription) error {
			if s.Enabled = o.on("enabled", false); s.Enabled && s.Slot == nil {
				return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot enable subscription that does not have a slot name")
			}
			return nil
		})
	case pg.AlterSubscriptionType_ALTER_SUBSCRIPTION_CONNECTION:
		return change(func(s *desc.Subscription) error {
			s.Connection = n.Conninfo
			return cmp.Or(privilege.CheckPasswordOption(b.Catalog, b.User, s), b.checkConnection(s))
		})
	case pg.AlterSubscriptionType_ALTER_SUBSCRIPTION_SKIP:
		o, err := b.subscriptionOptions(n.Options, "lsn")
		if err != nil {
			return nil, err
		}
		at := int64(0)
		if text := *o.texts["lsn"]; text != "none" {
			v := vector.New(types.BuiltinNamed("pg_lsn"), 1)
			if err := format.ParseText(b.Format, v.Type, -1, text, v, 0); err != nil {
				return nil, err
			}
			if at = vector.Of[int64](v)[0]; at == 0 {
				return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid WAL location (LSN): %s", text)
			}
		}
		return change(func(s *desc.Subscription) error {
			s.Skip = at
			return nil
		})
	case pg.AlterSubscriptionType_ALTER_SUBSCRIPTION_REFRESH:
		s := b.Catalog.Get(id.Class, id.OID).(*desc.Subscription)
		if !s.Enabled {
			return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "ALTER SUBSCRIPTION ... REFRESH is not allowed for disabled subscriptions")
		}
		o, err := b.subscriptionOptions(n.Options, "copy_data")
		if err != nil {
			return nil, err
		}
		a.Refresh = &logical.Refresh{Subscription: s, Named: s.Publications, Copy: o.on("copy_data", true), Alone: "ALTER SUBSCRIPTION ... REFRESH"}
		return change(func(*desc.Subscription) error { return nil })
	}
	return b.alterSubscribedPublications(a, n)
}

// alterSubscribedPublications binds SET, ADD and DROP PUBLICATION.
func (b *Binder) alterSubscribedPublications(a *logical.AlterPlain, n *pg.AlterSubscriptionStmt) (logical.Utility, error) {
	o, err := b.subscriptionOptions(n.Options, "copy_data", "refresh")
	if err != nil {
		return nil, err
	}
	given, err := checkDistinctPublications(bind.Names(n.Publication))
	if err != nil {
		return nil, err
	}
	a.Change = func(changed desc.PlainObject) error {
		s := changed.(*desc.Subscription)
		list, word := slices.Clone(s.Publications), "SET"
		switch n.Kind {
		case pg.AlterSubscriptionType_ALTER_SUBSCRIPTION_SET_PUBLICATION:
			list = given
		case pg.AlterSubscriptionType_ALTER_SUBSCRIPTION_ADD_PUBLICATION:
			word = "ADD"
			for _, name := range given {
				if slices.Contains(list, name) {
					return pgerr.Newf(pgerr.DuplicateObject, "publication \"%s\" is already in subscription \"%s\"", name, s.Name)
				}
			}
			list = append(list, given...)
		default:
			word = "DROP"
			for _, name := range given {
				at := slices.Index(list, name)
				if at < 0 {
					return pgerr.Newf(pgerr.InvalidObjectDefinition, "publication \"%s\" is not in subscription \"%s\"", name, s.Name)
				}
				list = slices.Delete(list, at, at+1)
			}
			if len(list) == 0 {
				return pgerr.New(pgerr.InvalidObjectDefinition, "cannot drop all the publications from a subscription")
			}
		}
		if o.on("refresh", true) && !s.Enabled {
			return pgerr.New(pgerr.SyntaxError, "ALTER SUBSCRIPTION with refresh is not allowed for disabled subscriptions").
				WithHint("Use ALTER SUBSCRIPTION ... %s PUBLICATION ... WITH (refresh = false).", word)
		}
		s.Publications = list
		return nil
	}
	// An invalid change fails again when the statement runs, after the privilege checks.
	if s := b.Catalog.Get(a.Object.Class, a.Object.OID).(*desc.Subscription).Copy(); o.on("refresh", true) && a.Change(s) == nil {
		a.Refresh = &logical.Refresh{Subscription: s.(*desc.Subscription), Copy: o.on("copy_data", true), Alone: "ALTER SUBSCRIPTION with refresh"}
		if n.Kind != pg.AlterSubscriptionType_ALTER_SUBSCRIPTION_DROP_PUBLICATION {
			a.Refresh.Named = given
		}
	}
	return a, nil
}

// dropSubscription binds DROP SUBSCRIPTION.
func (b *Binder) dropSubscription(n *pg.DropSubscriptionStmt) (logical.Utility, error) {
	d := &logical.Drop{What: "SUBSCRIPTION"}
	id, err := b.plainNamed(desc.ClassSubscription, n.Subname)
	switch {
	case err != nil && n.MissingOk:
		d.Missing = []string{"subscription \"" + n.Subname + "\""}
		return d, nil
	case err != nil:
		return nil, err
	}
	d.Objects = []desc.ID{id}
	return d, nil
}
