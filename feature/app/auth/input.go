package auth

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/mail"
	"net/url"
	"strconv"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/internal/textutil"
)

const (
	maxBodyBytes = 64 << 10
	// maxMetadataBytes keeps an access token below the limit of headers.
	maxMetadataBytes = 8 << 10
)

// object is a JSON object.
type object map[string]any

// String returns JSON, so that an object can be the argument of a statement.
func (o object) String() string {
	if o == nil {
		return "{}"
	}
	return textutil.JSON(o)
}

// with returns a copy with the changes, in which null removes a member.
func (o object) with(changes object) object {
	merged := object{}
	maps.Copy(merged, o)
	for name, value := range changes {
		if merged[name] = value; value == nil {
			delete(merged, name)
		}
	}
	return merged
}

func (o object) text(name string) string { text, _ := o[name].(string); return text }

// decode keeps the digits of large numbers.
func decode(text string, into any) error {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	return d.Decode(into)
}

// input has the members of all requests' bodies.
type input struct {
	Email               string  `json:"email"`
	Phone               string  `json:"phone"`
	Password            *string `json:"password"`
	CurrentPassword     *string `json:"current_password"`
	Data                object  `json:"data"`
	Type                string  `json:"type"`
	CreateUser          *bool   `json:"create_user"`
	RedirectTo          string  `json:"redirect_to"`
	Token               string  `json:"token"`
	TokenHash           string  `json:"token_hash"`
	Nonce               string  `json:"nonce"`
	RefreshToken        string  `json:"refresh_token"`
	CodeChallenge       string  `json:"code_challenge"`
	CodeChallengeMethod string  `json:"code_challenge_method"`
	AuthCode            string  `json:"auth_code"`
	CodeVerifier        string  `json:"code_verifier"`
	Provider            string  `json:"provider"`
	IDToken             string  `json:"id_token"`
	LinkIdentity        bool    `json:"link_identity"`

	FactorType   string `json:"factor_type"`
	FriendlyName string `json:"friendly_name"`
	Issuer       string `json:"issuer"`
	ChallengeID  string `json:"challenge_id"`
	Code         string `json:"code"`

	// Only the admin API reads these.
	ID           string `json:"id"`
	Role         string `json:"role"`
	NewEmail     string `json:"new_email"`
	PasswordHash string `json:"password_hash"`
	EmailConfirm bool   `json:"email_confirm"`
	UserMetadata object `json:"user_metadata"`
	AppMetadata  object `json:"app_metadata"`
	BanDuration  string `json:"ban_duration"`
	SoftDelete   bool   `json:"should_soft_delete"`
}

func (c *call) readInput() error {
	body, err := c.Memory.ReadAll(http.MaxBytesReader(nil, c.HTTP.Body, maxBodyBytes))
	switch {
	case err != nil:
		return err
	case c.pattern == "POST /callback": // a provider's form
		c.query, _ = url.ParseQuery(string(body))
	case bytes.Contains(bytes.ReplaceAll(body, []byte(`\\`), nil), []byte(`\u0000`)):
		return badRequest("Text must not contain null characters")
	case len(bytes.TrimSpace(body)) > 0:
		if err := decode(string(body), &c.in); err != nil {
			return api.Errorf(http.StatusBadRequest, "bad_json", "Could not parse request body as JSON: %v", err)
		}
	}
	for _, values := range c.query {
		values[0] = cleanText(values[0])
	}
	if c.in.Phone != "" || c.in.Type == "sms" || c.in.Type == "phone_change" || c.in.FactorType == "phone" {
		return errPhone
	}
	for _, email := range []*string{&c.in.Email, &c.in.NewEmail} {
		if *email = strings.TrimSpace(*email); isEmail(*email) {
			*email = strings.ToLower(*email)
		}
	}
	return checkMetadata(c.in.Data, c.in.UserMetadata, c.in.AppMetadata)
}

func checkMetadata(objects ...object) error {
	if storedSize(objects...) > maxMetadataBytes {
		return badRequest("A user's metadata can have at most %d bytes", maxMetadataBytes)
	}
	return nil
}

// storedSize allows for jsonb, which writes 1e1000 with all of its digits.
func storedSize(objects ...object) (size int) {
	for _, o := range objects {
		size += len(o.String()) + exponents(map[string]any(o))
	}
	return size
}

func exponents(value any) (sum int) {
	switch value := value.(type) {
	case json.Number:
		_, exponent, _ := strings.Cut(strings.ToLower(string(value)), "e")
		digits, _ := strconv.ParseUint(strings.TrimLeft(exponent, "+-"), 10, 16) // 0 without one; at most 65535
		return int(digits)
	case []any:
		for _, element := range value {
			sum += exponents(element)
		}
	case map[string]any:
		for _, member := range value {
			sum += exponents(member)
		}
	}
	return sum
}

// cleanText removes what a value of type text cannot contain.
func cleanText(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "\ufffd"), "\ufffd")
}

// isEmail accepts only bare ASCII addresses. Folding the case of others could turn one person's address into another's.
func isEmail(text string) bool {
	parsed, err := mail.ParseAddress(text)
	return err == nil && parsed.Address == text && len(text) <= 255 && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' || r == '[' })
}

func checkEmail(text string) error {
	if !isEmail(text) {
		return badRequest("Unable to validate email address: invalid format")
	}
	return nil
}

func isUUID(text string) bool {
	for i, r := range text {
		if dash := i == 8 || i == 13 || i == 18 || i == 23; dash != (r == '-') || !dash && !strings.ContainsRune("0123456789abcdefABCDEF", r) {
			return false
		}
	}
	return len(text) == 36
}
