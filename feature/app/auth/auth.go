// Package auth signs the users of applications in, at /auth/v1, with the protocol of Supabase Auth.
//
// Invariants:
//
//	U1  Statements on the schema auth run as supabase_auth_admin, since users put triggers on its tables.
//	U2  A transaction locks a user's row before it reads or changes that user's credentials.
//	U3  No session is held while a password is hashed or another server is called.
//	U4  Nothing in the schema auth can be presented as a credential.
//	U5  Links and redirects come from the configuration, never from the header Host.
package auth

import (
	"embed"

	"datapunk/ext"
	extobject "datapunk/ext/object"
	"datapunk/feature/app/api"
	"datapunk/feature/internal/outbox"
	"datapunk/sql/function"
	"datapunk/types"
)

const (
	extension   = "datapunk_auth"
	serviceRole = "supabase_auth_admin"
	root        = "/auth/v1"
)

//go:embed *.control datapunk_auth--*.sql
var scripts embed.FS

//go:embed migration.sql
var closingMigration string

//go:embed migration_erased.sql
var erasingMigration string

func init() {
	service := api.Service{Name: "auth", Root: root, Serve: serve, Public: isPublic, ChecksBearer: true, WriteError: writeError}
	extobject.RegisterCarrier(extension, repairedCarrier)
	ext.Register(ext.Extension{Name: extension, Files: scripts, Migrations: []string{closingMigration + "\n" + erasingMigration + "\n" + markingMigration},
		Repairs: repairs, Utility: restoreHook, Kinds: objectKinds, Routes: service.Routes(), BuiltinFunctions: functions, Views: views,
		Functions: function.Table{"delete_erased_records": ext.Function(deleteErasedRecords)},
		Start:     outbox.Start, Jobs: jobs, Metrics: metrics, Health: health})
}

var objectKinds = []ext.ObjectKind{
	{Name: "setting of sign-in", Internal: true, NoReset: true, Root: ext.ObjectTable{Name: "datapunk_auth.options"}},
	{Name: "mail of sign-in", Internal: true, NoReset: true, Root: ext.ObjectTable{Name: "datapunk_auth.mail", Class: ext.LocalState}},
}

var providerParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The provider's name, as clients pass it."}

var functions = []ext.BuiltinFunction{
	{OID: 15658, Name: "configure_auth", Impl: bySuperuser(configure), Comment: "Changes the options of sign-in that are given.", Parameters: optionParameters},
	{OID: 15659, Name: "configure_smtp", Impl: bySuperuser(configureSMTP), Comment: "Sets the server that sends the mail of sign-in.",
		Parameters: []ext.Parameter{
			{Name: "host", Type: types.Text, Required: true, Comment: "The server; empty keeps mail in `datapunk.auth_mail`."},
			{Name: "sender", Type: types.Text, Comment: "The address in From, with or without a name."},
			{Name: "port", Type: types.Int4, Comment: "587 by default."},
			{Name: "encryption", Type: types.Text, Comment: "starttls, tls or none; by default tls on port 465, and otherwise starttls."},
			{Name: "username", Type: types.Text, Comment: "The login, if the server needs one."},
			{Name: "password", Type: types.Text, Comment: "Its password."}}},
	{OID: 15660, Name: "set_mail_template", Impl: bySuperuser(setTemplate), Comment: "Replaces the text of a mail of sign-in.",
		Parameters: []ext.Parameter{
			{Name: "name", Type: types.Text, Required: true, Comment: "confirmation, invite, magic_link, recovery, email_change or reauthentication."},
			{Name: "subject", Type: types.Text, Comment: "The subject; null is the default."},
			{Name: "body", Type: types.Text, Comment: "HTML with placeholders such as `{{ .ConfirmationURL }}`; null is the default."}}},
	{OID: 15661, Name: "set_auth_provider", Impl: bySuperuser(setProvider), Comment: "Lets users sign in with an OAuth or OpenID Connect provider.",
		Parameters: []ext.Parameter{providerParameter,
			{Name: "client_id", Type: types.Text, Required: true, Comment: "The client's ID. Further ones, after commas, are accepted in ID tokens."},
			{Name: "url", Type: types.Text, Comment: "The issuer, or a GitHub Enterprise server. Well-known providers have a default."},
			{Name: "scopes", Type: types.Text, Comment: "Further scopes, separated by spaces."},
			{Name: "trust_email", Type: types.BoolType, Comment: "Takes addresses as verified although the provider does not say so."},
			{Name: "client_secret", Type: types.Text, Comment: "The client's secret. Null keeps it while the URL stays the same."},
			{Name: "skip_nonce_check", Type: types.BoolType, Comment: "Accepts ID tokens with any nonce, for native SDKs that do not reveal theirs."}}},
	{OID: 15662, Name: "drop_auth_provider", Impl: bySuperuser(dropProvider), Comment: "Ends sign-in with a provider. Its users' identities remain.",
		Parameters: []ext.Parameter{providerParameter}},
	{OID: 15811, Name: "set_auth_hook", Impl: bySuperuser(setHook), Comment: "Lets a function or an HTTP endpoint take part in sign-in.",
		Parameters: []ext.Parameter{
			{Name: "name", Type: types.Text, Required: true,
				Comment: "before_user_created, password_verification_attempt, mfa_verification_attempt, send_email or custom_access_token."},
			{Name: "target", Type: types.Text, Required: true, Comment: "A function from jsonb to jsonb, or a URL; empty removes the hook."},
			{Name: "secret", Type: types.Text, Comment: "Signs the requests to a URL: `v1,whsec_` and a key in Base64."}}},
}

// optionParameters are stored under their names, which are also the JSON names of options.
var optionParameters = []ext.Parameter{
	{Name: "site_url", Type: types.Text, Comment: "The application's address, to which links lead."},
	{Name: "api_url", Type: types.Text, Comment: "The address at which browsers reach this database's API, without /auth/v1."},
	{Name: "redirect_urls", Type: types.BuiltinNamed("_text"), Comment: "Patterns of further addresses to which links may lead."},
	{Name: "sign_up", Type: types.BoolType, Comment: "Lets anybody create a user."},
	{Name: "email_sign_in", Type: types.BoolType, Comment: "Allows passwords, magic links and codes."},
	{Name: "confirm_email", Type: types.BoolType, Comment: "Makes new users confirm their address."},
	{Name: "secure_email_change", Type: types.BoolType, Comment: "Makes the old address confirm a change too."},
	{Name: "secure_password_change", Type: types.BoolType, Comment: "Requires reauthentication in sessions that are older than a day."},
	{Name: "anonymous_users", Type: types.BoolType, Comment: "Allows users without credentials."},
	{Name: "manual_linking", Type: types.BoolType, Comment: "Lets users link and unlink identities."},
	{Name: "min_password_length", Type: types.Int4, Comment: "6 to 72 characters."},
	{Name: "token_lifetime", Type: types.IntervalType, Comment: "Of access tokens."},
	{Name: "link_lifetime", Type: types.IntervalType, Comment: "Of the links and codes in mails."},
	{Name: "reuse_interval", Type: types.IntervalType, Comment: "How long a used refresh token may be repeated."},
	{Name: "session_lifetime", Type: types.IntervalType, Comment: "The greatest age of a session; 0 is unlimited."},
	{Name: "session_timeout", Type: types.IntervalType, Comment: "Ends a session that has not been refreshed for so long."},
	{Name: "mail_interval", Type: types.IntervalType, Comment: "The least time between two mails of one kind to one address."},
	{Name: "mails_per_hour", Type: types.Int4, Comment: "The most mails that users can ask for."},
	{Name: "address_limit", Type: types.Int4, Comment: "The most attempts of one client address in five minutes."},
	{Name: "claims_hook", Type: types.Text, Comment: "A function from jsonb to jsonb that changes the claims of access tokens; empty for none."},
	{Name: "password_requirements", Type: types.Text, Comment: "letters_digits, lower_upper_letters_digits or lower_upper_letters_digits_symbols; empty for none."},
}
