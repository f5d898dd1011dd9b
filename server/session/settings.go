package session

import (
	"slices"
	"strings"

	"datapunk/catalog/system"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/session/txnmode"
	"datapunk/server/settings/guc"
	"datapunk/types/charset"
)

// valueNow returns a setting's current value, including settings whose value comes from the transaction or the node.
func (s *Session) valueNow(d *setting.Setting) string {
	switch d.Name {
	case "transaction_isolation":
		if s.env.Txn != nil {
			return txnmode.LevelName(s.env.Txn.Options())
		}
		return setting.DefaultTransactionIsolation.In(s.vars.AtBegin())
	case "transaction_read_only":
		if s.env.Txn == nil {
			return onOff(setting.DefaultTransactionReadOnly.In(s.vars.AtBegin()) || s.inRecovery() || s.standby.Balanced || s.onlyReads())
		}
		return onOff(s.env.ReadOnly)
	case "session_authorization":
		if name := s.extensions().authenticator; name != "" {
			return name
		}
	case "server_version":
		return s.format.Level.Version()
	case "server_version_num":
		return s.format.Level.VersionNum()
	case "lc_collate":
		return system.AppliedLocale(s.env.Database, s.format.Level).Collate
	case "lc_ctype":
		return system.AppliedLocale(s.env.Database, s.format.Level).Ctype
	case "in_hot_standby":
		return onOff(s.inRecovery())
	case "transaction_deferrable":
		if s.env.Txn == nil {
			return onOff(setting.DefaultTransactionDeferrable.In(s.vars.AtBegin()))
		}
		return onOff(s.env.Txn.Options().Deferrable)
	}
	return s.Setting(d.Name)
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

// apply brings a setting into effect.
func (s *Session) apply(d *setting.Setting) {
	switch d.Name {
	case "deadlock_timeout":
		if s.env.Txn != nil {
			o := s.env.Txn.Options()
			o.DeadlockAfter = s.current().options.DeadlockAfter
			s.env.Txn.SetOptions(o)
		}
	case "lock_timeout": // running statements read it at each wait
		s.settingsNow.lockTimeout = setting.LockTimeout.In(s)
		for _, x := range s.active {
			x.env.LockTimeout = s.settingsNow.lockTimeout
		}
	case "temp_file_limit", "log_temp_files":
		if len(s.active) > 0 || s.calls.Inside() {
			s.applyFileSettings()
		}
	case "application_name":
		s.backend.ReportApplication(setting.ApplicationName.In(s))
	case "transaction_timeout":
		if s.env.Txn != nil {
			s.setTxnTimeout(s.current().txnTimeout)
		}
	case optimization.DisabledSetting: // the values were validated
		s.env.Eval.Switches.Disabled, _ = optimization.All.Parse(s.Setting(d.Name))
	case optimization.ForcedSetting:
		s.env.Eval.Switches.Forced, _ = optimization.WithFallback.Parse(s.Setting(d.Name))
	case "client_encoding":
		if s.env.Encoding, s.format.Client = charset.Find(setting.ClientEncoding.In(s)), nil; !s.env.Encoding.Plain() {
			s.format.Client = s.env.Encoding
		}
	case "isn.weak":
		s.applyWeakISN()
	case "role", "session_authorization":
		s.applyRoleSettings()
	case "tcp_keepalives_idle", "tcp_keepalives_interval", "tcp_keepalives_count", "tcp_user_timeout":
		if s.onKeepalives != nil {
			s.onKeepalives(s.keepalives())
		}
	default:
		s.vars.ApplyFormat(d, &s.format)
	}
}

func (s *Session) applyWeakISN() { s.format.Lax.Store(setting.ISNWeak.In(s)) }

// applySetClauses applies a function's SET clauses until leave is called, which also runs undo.
func (s *Session) applySetClauses(config []string, undo []func()) (leave func(), err error) {
	has := func(prefix string) bool {
		return slices.ContainsFunc(config, func(clause string) bool { return strings.HasPrefix(clause, prefix) })
	}
	if readOnly := s.env.ReadOnly; has("transaction_read_only=") {
		s.env.Queried = true // or the store would take the whole transaction for read-only
		undo = append(undo, func() { s.env.ReadOnly = readOnly })
	}
	if !has("client_min_messages=") {
		return s.vars.OverrideAll(config, undo)
	}
	s.flushNotices() // a queued notice is filtered by the level under which it was raised
	restore, err := s.vars.OverrideAll(config, undo)
	if err != nil {
		return nil, err
	}
	return func() { s.flushNotices(); restore() }, nil
}

// fromEncoding converts text from the named encoding to UTF-8.
func fromEncoding(name string, text []byte) ([]byte, error) {
	set := charset.Find(name)
	if set == nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid encoding name \"%s\"", name)
	}
	return set.Decode(text)
}

// Setting returns the normalized value of a setting.
func (s *Session) Setting(name string) string { return s.vars.Setting(name) }

// Parameters returns the settings that are reported to the client at the start.
func (s *Session) Parameters() [][2]string { return s.vars.Reported() }

// reconfigure applies a reload of the node's configuration, if there was one.
func (s *Session) reconfigure() {
	s.vars.Reload(func() (marks []guc.Mark) {
		for i := range s.savepoints {
			marks = append(marks, s.savepoints[i].vars)
		}
		return marks
	})
}

func (s *Session) setTxnMode(name, value string) error {
	switch name {
	case "transaction_isolation":
		return txnmode.SetIsolation(&s.env, value)
	case "transaction_read_only":
		return s.writing(value == "on")
	}
	return txnmode.SetDeferrable(&s.env, value == "on")
}
