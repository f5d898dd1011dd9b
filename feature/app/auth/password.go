package auth

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/crypto/bcrypt"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

const (
	maxPasswordBytes = 72 // bcrypt ignores the rest
	hashCost         = bcrypt.DefaultCost
	maxHashCost      = 14 // about a second
	queuePerWorker   = 32
	// unknownHash is compared when there is no password, which then takes as long as a wrong one.
	unknownHash = "$2a$10$......................0000000000000000000000000000000"
)

// hasher confines bcrypt to half of the cores, so that a flood of sign-ins leaves the others to SQL.
type hasher struct {
	host           ext.Host
	queue, workers chan struct{}
}

func newHasher(h ext.Host) *hasher {
	workers := max(1, runtime.GOMAXPROCS(0)/2)
	return &hasher{h, make(chan struct{}, workers*queuePerWorker), make(chan struct{}, workers)}
}

// checkRoom lets a request give up before it has cost a query.
func (h *hasher) checkRoom() error {
	if len(h.queue) == cap(h.queue) {
		return tooMany(time.Second)
	}
	return nil
}

func (h *hasher) run(ctx context.Context, work func()) error {
	select {
	case h.queue <- struct{}{}:
		defer func() { <-h.queue }()
	default:
		return tooMany(time.Second)
	}
	select {
	case h.workers <- struct{}{}:
		defer func() { <-h.workers }()
	case <-ctx.Done():
		return ctx.Err()
	}
	began := h.host.Now()
	if work(); runtime.GOMAXPROCS(0) == 1 {
		h.host.Sleep(context.WithoutCancel(ctx), h.host.Now().Sub(began))
	}
	return nil
}

func (c *call) hash(password string) (string, error) {
	var hash []byte
	var failure error
	if err := c.node.hasher.run(c.ctx, func() { hash, failure = bcrypt.GenerateFromPassword([]byte(password), hashCost) }); err != nil {
		return "", err
	}
	return string(hash), failure
}

const (
	lowerCase = "abcdefghijklmnopqrstuvwxyz"
	upperCase = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	digits    = "0123456789"
	symbols   = "!@#$%^&*()_+-=[]{};'\\:\"|<>?,./`~"
)

// requiredCharacters has the values of password_requirements. A password needs a character of each set.
var requiredCharacters = map[string][]string{
	"":                                   nil,
	"letters_digits":                     {lowerCase + upperCase, digits},
	"lower_upper_letters_digits":         {lowerCase, upperCase, digits},
	"lower_upper_letters_digits_symbols": {lowerCase, upperCase, digits, symbols},
}

// weakness says which rules a password breaks.
type weakness struct {
	Message string   `json:"message"`
	Reasons []string `json:"reasons"`
}

// weaknessOf returns nil for a password that follows the rules.
func (o *options) weaknessOf(password string) *weakness {
	var messages, reasons []string
	if utf8.RuneCountInString(password) < o.MinPasswordLength {
		reasons = append(reasons, "length")
		messages = append(messages, fmt.Sprintf("Password should be at least %d characters.", o.MinPasswordLength))
	}
	sets := requiredCharacters[o.PasswordRequirements]
	if slices.ContainsFunc(sets, func(set string) bool { return !strings.ContainsAny(password, set) }) {
		reasons = append(reasons, "characters")
		messages = append(messages, "Password should contain at least one character of each: "+strings.Join(sets, ", ")+".")
	}
	if reasons == nil {
		return nil
	}
	return &weakness{strings.Join(messages, " "), reasons}
}

func (c *call) checkStrength(password string) error {
	if len(password) > maxPasswordBytes {
		return badRequest("Password cannot be longer than %d bytes", maxPasswordBytes)
	}
	if w := c.config.weaknessOf(password); w != nil {
		return &api.Error{Status: http.StatusUnprocessableEntity, Code: weakPassword, Message: w.Message, Details: w.Reasons}
	}
	return nil
}

// hashNew checks a password that is being set, and hashes it.
func (c *call) hashNew(password string) (string, error) {
	if err := c.checkStrength(password); err != nil {
		return "", err
	}
	return c.hash(password)
}

// costOf returns 0 for a hash that cannot be verified.
func costOf(hash string) int {
	if cost, err := bcrypt.Cost([]byte(hash)); err == nil && cost <= maxHashCost {
		return cost
	}
	return 0
}

func (c *call) matches(hash, password string) (same bool, err error) {
	usable := costOf(hash) > 0
	if !usable {
		if hash != "" {
			c.logf("a user's password hash is not supported: it must be bcrypt with a cost of at most %d", maxHashCost)
		}
		hash = unknownHash
	}
	err = c.node.hasher.run(c.ctx, func() { same = bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil && usable })
	return same, err
}

// checkPassword compares a password with an account's hash. Guesses count against that hash, so a new password forgets them.
func (c *call) checkPassword(email, password, hash string) error {
	refund, refused := c.takePassword(email + " " + hash)
	return guess(refund, refused, func() error {
		same, err := c.matches(hash, password)
		if err == nil && !same {
			return errCredentials
		}
		return err
	})
}
