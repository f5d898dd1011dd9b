// Package api is the gateway of the data API. It gives a Service, such as REST or GraphQL, its routes, CORS, API keys, JSON Web Tokens,
// rate limits, usage counts and pooled sessions. It also keeps the keys that sign tokens, and runs the scripts that prepare a database for a service.
//
// Invariants:
//
//	A1  A database serves nothing until a superuser exposes a schema in that very database; a copy does not inherit that.
//	A2  A request's role is its session's login, so its SQL cannot become another API role. It is never a superuser. The authenticator
//	    lends the session its name and settings, but no rights.
//	A3  Requests run on the leader, so one process has all rate limits, and a configuration change applies when its COMMIT returns.
package api

import (
	"embed"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

const (
	extension            = "datapunk_api"
	databaseSetting      = "datapunk.api_database"
	authenticatorSetting = "datapunk.api_authenticator"
	fanOutSetting        = "datapunk.api_fanout_timeout"
	poolSetting          = "datapunk.api_pool_size"
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Health: health, Start: start, Views: views, BuiltinFunctions: functions, Metrics: metrics,
		DDL:            checkNewSettings,
		LabelProviders: []ext.LabelProvider{{Name: extension, Check: checkLabel}},
		Settings: []ext.Setting{
			{Name: databaseSetting, Kind: "string", Default: "postgres", Context: "sighup", About: "Sets the database of data API requests whose path names none."},
			{Name: authenticatorSetting, Kind: "string", Default: "authenticator", Context: "sighup", About: "Sets the session_user of data API requests; empty means the request's role."},
			{Name: desc.SessionUserChecked, Kind: "enum", Default: "auto", Options: []string{"auto", "on", "off"}, Context: "superuser", About: "Confirms that a database's code does not take session_user for the role of a data API request; off refuses requests."},
			{Name: fanOutSetting, Kind: "integer", Default: defaultFanOut, Unit: "ms", Max: 1e9, Context: "sighup",
				About: "Sets the time limit of data API requests whose nesting multiplies rows; 0 is none."},
			{Name: poolSetting, Kind: "integer", Default: "20", Min: 1, Max: 1000, Context: "postmaster", About: "Sets the maximum number of sessions of the data API."},
		}})
}

var (
	schemaParameter = ext.Parameter{Name: "schema_name", Type: types.Text, Required: true, Comment: "The schema."}
	keyParameter    = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The key's name."}
	textArray       = types.BuiltinNamed("_text")
)

var functions = []ext.BuiltinFunction{
	{OID: 15062, Name: "expose_schema", Impl: bySuperuser(exposeSchema), Comment: "Serves a schema through the data API. The first one is the default.",
		Parameters: []ext.Parameter{schemaParameter,
			{Name: "is_default", Type: types.BoolType, Comment: "Makes it the default."},
			{Name: "sunset", Type: types.Timestamptz, Comment: "Marks it as deprecated, and announces its end to clients."}}},
	{OID: 15063, Name: "hide_schema", Impl: bySuperuser(hideSchema), Comment: "Stops serving a schema.", Parameters: []ext.Parameter{schemaParameter}},
	{OID: 15064, Name: "configure_api", Impl: bySuperuser(configure), Comment: "Changes the options of the data API that are given.", Parameters: optionParameters},
	{OID: 15065, Name: "set_jwt_secret", Impl: bySuperuser(setSecret), Comment: "Sets what the data API verifies tokens with.",
		Parameters: []ext.Parameter{
			{Name: "secret", Type: types.Text, Required: true, Comment: "At least 32 bytes for HMAC, a JSON Web Key or Key Set, or empty to accept no token."},
			{Name: "audience", Type: types.Text, Comment: "What the claim `aud` has to contain."}}},
	{OID: 15066, Name: "sign_jwt", Impl: ext.CalendarFunction(signToken), Returns: types.Text, Comment: "Returns a token for the data API, signed with the signing key, or else the HMAC secret.",
		Parameters: []ext.Parameter{
			{Name: "claims", Type: types.JSONB, Required: true, Comment: "An object with a `role` of which the caller is a member."},
			{Name: "lifetime", Type: types.IntervalType, Comment: "One hour by default, unless there is a claim `exp`."}}},
	queryAsFunction,
	{OID: 15656, Name: "rotate_signing_key", Impl: changing(rotateSigningKey), Returns: types.Text, Comment: "Creates the key that signs tokens from now on, and returns its ID.",
		Parameters: []ext.Parameter{
			{Name: "grace", Type: types.IntervalType, Comment: "How long tokens of the previous key stay valid; one day by default."},
			{Name: "algorithm", Type: types.Text, Comment: "ES256, RS256, or HS256 with the secret of `set_jwt_secret`; by default that of the previous key."}}},
	{OID: 15657, Name: "revoke_signing_key", Impl: bySuperuser(revokeSigningKey), Comment: "Ends the grace period of a signing key.",
		Parameters: []ext.Parameter{{Name: "id", Type: types.Text, Required: true, Comment: "The key's ID."}}},
	{OID: 15067, Name: "create_api_key", Impl: changing(createKey), Returns: types.Text, Comment: "Returns a new API key. Only its hash is stored.",
		Parameters: []ext.Parameter{keyParameter,
			{Name: "role_name", Type: types.Text, Required: true, Comment: "The role of its requests, of which the caller is a member."},
			{Name: "qps", Type: types.Int4, Comment: "Requests per second; unlimited by default."},
			{Name: "expires", Type: types.IntervalType, Comment: "Its lifetime; unlimited by default."}}},
	{OID: 15068, Name: "rotate_api_key", Impl: changing(rotateKey), Returns: types.Text, Comment: "Replaces an API key, and starts its lifetime again.",
		Parameters: []ext.Parameter{keyParameter, {Name: "grace", Type: types.IntervalType, Comment: "How long the old key stays valid; 0 by default."}}},
	{OID: 15069, Name: "revoke_api_key", Impl: changing(revokeKey), Comment: "Removes an API key.", Parameters: []ext.Parameter{keyParameter}},
}

// optionParameters after the two for roles are stored under their names.
var optionParameters = []ext.Parameter{
	{Name: "anon_role", Type: types.Text, Comment: "The role of requests without credentials; empty refuses them."},
	{Name: "jwt_roles", Type: textArray, Comment: "The roles that a token may name."},
	{Name: "require_key", Type: types.BoolType, Comment: "Refuses requests without an API key, even with a token."},
	{Name: "origins", Type: textArray, Comment: "The origins of web pages that may send requests, or `*`."},
	{Name: "max_rows", Type: types.Int4, Comment: "The most rows that REST returns from a table or function; 0 is unlimited."},
	{Name: "aggregates", Type: types.BoolType, Comment: "Allows aggregate functions in REST requests."},
	{Name: "plans", Type: types.BoolType, Comment: "Lets REST clients ask for query plans, and for a rollback."},
	{Name: "extra_search_path", Type: textArray, Comment: "The schemas that follow the request's in search_path; `public` at first."},
	{Name: "pre_request", Type: types.Text, Comment: "A function without arguments that begins each transaction; empty for none."},
}
