package auth

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

const weakPassword = "weak_password"

// Clients match the codes, and many also the messages.
var (
	errCredentials   = api.Errorf(http.StatusBadRequest, "invalid_credentials", "Invalid login credentials")
	errCode          = api.Errorf(http.StatusForbidden, "otp_expired", "Token has expired or is invalid")
	errLink          = api.Errorf(http.StatusForbidden, "otp_expired", "Email link is invalid or has expired")
	errTOTP          = unprocessable("mfa_verification_failed", "Invalid TOTP code entered")
	errNonce         = unprocessable("reauthentication_not_valid", "Nonce has expired or is invalid")
	errBanned        = api.Errorf(http.StatusForbidden, "user_banned", "User is banned")
	errNoUser        = api.Errorf(http.StatusNotFound, "user_not_found", "User not found")
	errEmailExists   = unprocessable("email_exists", "A user with this email address has already been registered")
	errSignUp        = unprocessable("signup_disabled", "Signups not allowed for this instance")
	errEmailDisabled = unprocessable("email_provider_disabled", "Email logins are disabled")
	errLinking       = api.Errorf(http.StatusNotFound, "manual_linking_disabled", "Manual linking is disabled")
	errAAL           = api.Errorf(http.StatusForbidden, "insufficient_aal", "AAL2 is required: verify a second factor first")

	errPhone    = api.Errorf(http.StatusBadRequest, "phone_provider_disabled", "Phone numbers and SMS are not supported")
	errSAML     = api.Errorf(http.StatusNotFound, "saml_provider_disabled", "SAML 2.0 is disabled: it is not supported")
	errWeb3     = unprocessable("web3_provider_disabled", "Web3 provider is disabled: it is not supported")
	errWebAuthn = unprocessable("mfa_webauthn_enroll_not_enabled", "WebAuthn and passkeys are not supported")
)

func badRequest(format string, args ...any) *api.Error {
	return api.Errorf(http.StatusBadRequest, "validation_failed", format, args...)
}

func unprocessable(code, format string, args ...any) *api.Error {
	return api.Errorf(http.StatusUnprocessableEntity, code, format, args...)
}

func isWrongGuess(err error) bool {
	return err == errCredentials || err == errCode || err == errTOTP || err == errNonce
}

func (c *call) logf(format string, args ...any) {
	c.Host.Logf("sign-in in database %q: %s", c.Database, fmt.Sprintf(format, args...))
}

// describe returns what the client learns of an error. One of a trigger or hook may quote data, so only the log gets it.
func (c *call) describe(err error) *api.Error {
	if isWrongGuess(err) {
		c.counters().wrongGuesses.Add(1)
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	e := api.ErrorOf(err, c.Identity)
	// Clients keep their session and repeat a refresh only after the statuses 502 to 504.
	switch {
	case e.Status == http.StatusRequestEntityTooLarge || c.ctx.Err() != nil:
		return e
	case strings.HasPrefix(e.Code, "53") || strings.HasPrefix(e.Code, "57P"):
		return api.Errorf(http.StatusServiceUnavailable, "unexpected_failure", "%s", e.Message)
	}
	c.logf("%s failed: %q", c.pattern, ext.ErrorText(err))
	switch code := pgerr.Code(e.Code); {
	case code == pgerr.QueryCanceled:
		return api.Errorf(http.StatusGatewayTimeout, "request_timeout", "The request took too long: try again")
	case strings.HasPrefix(e.Code, "08") || strings.HasPrefix(e.Code, "40") || code == pgerr.LockNotAvailable || code == pgerr.ReadOnlySqlTransaction:
		return api.Errorf(http.StatusServiceUnavailable, "unexpected_failure", "The database is busy: try again")
	}
	return api.Errorf(http.StatusInternalServerError, "unexpected_failure", "%s", cmp.Or(c.failure, "Unexpected failure: see the server's log"))
}

// writeError also gets the gateway's errors, which have the codes of PostgREST.
func writeError(w http.ResponseWriter, _ *http.Request, e *api.Error, _ error) {
	status, code, message := e.Status, e.Code, e.Message
	switch {
	case status == http.StatusUnauthorized && strings.Contains(message, "API key"), code == "PGRST302":
		code = "no_authorization"
	case strings.HasPrefix(code, "PGRST3"):
		status, code, message = http.StatusForbidden, "bad_jwt", "invalid JWT: unable to parse or verify signature, "+message
	}
	body := map[string]any{"code": status, "error_code": code, "msg": message}
	if code == weakPassword {
		body[weakPassword] = map[string]any{"reasons": e.Details}
	}
	if e.Hint != nil {
		body["hint"] = e.Hint
	}
	maps.Copy(w.Header(), e.Header)
	writeJSON(w, status, body)
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may be gone
}
