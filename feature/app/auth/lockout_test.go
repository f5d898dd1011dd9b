package auth_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"datapunk/feature/app/auth"
	"datapunk/internal/testsize"
)

// from returns the client of a visitor at an address, which the application's server names.
func (a *app) from(format string, args ...any) *app {
	visitor := *a
	visitor.anon, visitor.headers = a.service, map[string]string{"Sb-Forwarded-For": fmt.Sprintf(format, args...)}
	return &visitor
}

// count makes requests in turn, and returns how often each status was the answer.
func count(n int, request func(i int) answer) string {
	statuses := map[int]int{}
	for i := range n {
		statuses[request(i).status]++
	}
	return fmt.Sprint(statuses)
}

func TestStrangersLockNobodyOut(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	_, a := start(t)
	owner := a.from("198.51.100.7")
	email, session := a.user()
	a.Run("UPDATE auth.users SET encrypted_password = extensions.crypt('" + password + "', extensions.gen_salt('bf', 4))")
	a.equal(count(70, func(i int) answer { return a.from("192.0.2.%d", i/10).signIn(email, "guess") }), "map[400:54 429:16]")
	owner.is("400", owner.signIn(email, "a typo"))
	owner.is("200", owner.signIn(email, password))

	guesser := a.from("192.0.2.100")
	a.equal(count(11, func(int) answer { return guesser.signIn(email, "was it this") }), "map[400:10 429:1]")
	a.want("200", "PUT /user", session.token(), object{"password": "a new password"})
	guesser.is("200", guesser.signIn(email, "a new password"))

	owner.want("200", "POST /otp", "", object{"email": email})
	a.equal(count(30, func(i int) answer { return a.from("192.0.2.%d", i).verify("email", email, "guess") }), "map[403:10 429:20]")
	owner.is("200", owner.verify("email", email, a.mail(email, "code")))

	a.configure("address_limit => 2")
	a.equal(count(20, func(i int) answer { return a.from("2001:db8:1:%x::1", i).verify("email", newEmail(), "1") }), "map[403:6 429:14]")
	a.equal(count(20, func(i int) answer { return a.from("2001:db8:2:%x00::1", i).verify("email", newEmail(), "1") }), "map[403:16 429:4]")
	a.is("403", a.from("2001:db8:1:100::1").verify("email", newEmail(), "1"))
}

func TestNoClientUsesUpTheMail(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	_, a := start(t)
	a.configure("mails_per_hour => 30, mail_interval => '1 hour'")
	ask := func(a *app, request, email string) answer {
		return a.send(request, "", object{"email": email, "type": "signup"})
	}
	a.equal(count(40, func(i int) answer { return ask(a.from("192.0.2.%d", i), "POST /recover", newEmail()) }), "map[200:40]")
	a.equal(count(40, func(i int) answer { return ask(a.from("2001:db8:1:%x00::1", i), "POST /otp", newEmail()) }), "map[200:22 429:18]")
	email := newEmail()
	a.is("200", ask(a.from("203.0.113.1"), "POST /resend", email))
	a.is("200", a.from("198.51.100.7").signUp(email, password))
	email = newEmail()
	a.is("200", a.from("198.51.100.8").signUp(email, password))
	a.is("429 over_email_send_rate_limit", ask(a.from("198.51.100.9"), "POST /resend", email))
}

func TestStrangerLeavesTurnsToAskForMail(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	_, a := start(t)
	email, _ := a.user()
	a.configure("mail_interval => '1 minute'")
	ask := func(a *app) answer { return a.send("POST /recover", "", object{"email": email}) }
	for range 20 { // the stranger is always first
		ask(a.from("192.0.2.1"))
		if ask(a.from("198.51.100.7")).status == 200 {
			return
		}
		auth.AgeLimits(a.host(), time.Minute)
	}
	t.Error("the owner has had no turn")
}

func TestLostRefreshKeepsTheSession(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	_, a := start(t)
	_, first := a.user()
	lost := a.is("200", a.refresh(first))
	a.Run("UPDATE auth.refresh_tokens SET updated_at = now() - interval '40 days'")
	if err := auth.CleanUp(t.Context(), a.host(), "postgres"); err != nil {
		t.Fatal(err)
	}
	a.equal(a.is("200", a.refresh(first)).get("refresh_token"), lost.get("refresh_token"))
	a.is("200", a.refresh(lost))
	a.Run("UPDATE auth.refresh_tokens SET updated_at = now() - interval '1 minute'")
	if got := count(200, func(int) answer { return a.refresh(lost) }); !strings.Contains(got, "429") {
		t.Error("repetitions are not limited:", got)
	}
	a.is("400 refresh_token_already_used", a.refresh(first))
}

func TestPasswordRequirements(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	_, a := start(t)
	email, session := a.user()
	a.Fails("SELECT datapunk.configure_auth(password_requirements => 'emoji')", "22023")
	a.configure("password_requirements => 'lower_upper_letters_digits_symbols'")
	a.equal(a.is("422 weak_password", a.signUp(newEmail(), "short")).get("weak_password.reasons"), "[length characters]")
	a.want("422 characters", "PUT /user", session.token(), object{"password": "Long enough 1"})
	a.equal(a.is("200", a.signIn(email, password)).get("weak_password.reasons"), "[characters]")
	a.want("200", "PUT /user", session.token(), object{"password": `Long enough 1\`})
	a.equal(a.is("200", a.signIn(email, `Long enough 1\`)).get("weak_password"), "")
}
