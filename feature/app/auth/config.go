package auth

import (
	"encoding/json"
	"strings"
	"time"

	"datapunk/ext"
)

// options are those of datapunk.configure_auth.
type options struct {
	SiteURL              string   `json:"site_url"`
	APIURL               string   `json:"api_url"`
	RedirectURLs         []string `json:"redirect_urls"`
	SignUp               bool     `json:"sign_up"`
	EmailSignIn          bool     `json:"email_sign_in"`
	ConfirmEmail         bool     `json:"confirm_email"`
	SecureEmailChange    bool     `json:"secure_email_change"`
	SecurePasswordChange bool     `json:"secure_password_change"`
	AnonymousUsers       bool     `json:"anonymous_users"`
	ManualLinking        bool     `json:"manual_linking"`
	MinPasswordLength    int      `json:"min_password_length"`
	TokenLifetime        seconds  `json:"token_lifetime"`
	LinkLifetime         seconds  `json:"link_lifetime"`
	ReuseInterval        seconds  `json:"reuse_interval"`
	SessionLifetime      seconds  `json:"session_lifetime"`
	SessionTimeout       seconds  `json:"session_timeout"`
	MailInterval         seconds  `json:"mail_interval"`
	MailsPerHour         int      `json:"mails_per_hour"`
	AddressLimit         int      `json:"address_limit"`
	ClaimsHook           string   `json:"claims_hook"` // a qualified and quoted name
	PasswordRequirements string   `json:"password_requirements"`
}

type seconds int64

const (
	hour seconds = 60 * 60
	day          = 24 * hour
)

func (s seconds) duration() time.Duration { return time.Duration(s) * time.Second }

var defaults = options{SiteURL: "http://localhost:3000", APIURL: "http://localhost:5432", RedirectURLs: []string{}, SignUp: true, EmailSignIn: true,
	ConfirmEmail: true, SecureEmailChange: true, MinPasswordLength: 8, TokenLifetime: hour, LinkLifetime: hour, ReuseInterval: 10,
	SessionTimeout: 90 * day, MailInterval: 60, MailsPerHour: 300, AddressLimit: 60}

// The names of the rows of datapunk_auth.options that are not options.
const (
	keyRow         = "key"
	smtpRow        = "smtp"
	providerPrefix = "provider."
	hookPrefix     = "hook."
	templatePrefix = "template."
)

// config is a database's configuration at one moment. It must not be changed.
type config struct {
	options
	installation string
	keys         keys
	smtp         *smtpServer // nil if there is none
	providers    map[string]*provider
	hooks        map[string]*hook
	templates    map[string]template
}

func loadConfig(s ext.Session) (*config, error) {
	c := &config{options: defaults, providers: map[string]*provider{}, hooks: map[string]*hook{}, templates: map[string]template{}}
	rows, err := s.System("SELECT name, value, secret, jsonb_build_object(name, value) FROM datapunk_auth.options")
	if err != nil {
		return nil, err
	}
	if c.installation, err = ext.Installation(s, extension); err != nil {
		return nil, err
	}
	for _, row := range rows {
		if err := c.set(row); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (c *config) set(row ext.Row) (err error) {
	name, value, secret := row.Text(0), []byte(row.Text(1)), row.Text(2)
	switch _, member, _ := strings.Cut(name, "."); {
	case name == keyRow:
		c.keys = newKeys(secret, c.installation)
	case name == smtpRow:
		c.smtp = &smtpServer{password: secret}
		err = json.Unmarshal(value, c.smtp)
	case strings.HasPrefix(name, providerPrefix):
		c.providers[member] = &provider{name: member, secret: secret}
		err = json.Unmarshal(value, c.providers[member])
	case strings.HasPrefix(name, hookPrefix):
		c.hooks[member] = &hook{name: member, secret: secret}
		err = json.Unmarshal(value, c.hooks[member])
	case strings.HasPrefix(name, templatePrefix):
		var t template
		err = json.Unmarshal(value, &t)
		c.templates[member] = t
	default:
		err = json.Unmarshal([]byte(row.Text(3)), &c.options)
	}
	return err
}

// sendsMail is false in a copy of the database until that has been given a mail server itself.
func (c *config) sendsMail() bool { return c.smtp != nil && c.smtp.Installation == c.installation }

// url returns the public address of a path of the service.
func (c *config) url(path string) string { return c.APIURL + root + path }
