package auth_test

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"datapunk/feature/app/auth"
	"datapunk/internal/testsize"
)

// refusals are what must fail, under the sections of OWASP ASVS 4.0 that ask for it. Each may change the options.
var refusals = []struct {
	section, name string
	try           func(*app, *provider)
}{
	{"V2.1", "a short, long or truncated password", func(a *app, _ *provider) {
		a.is("422 weak_password", a.signUp(newEmail(), "seven77"))
		a.is("400 longer", a.signUp(newEmail(), strings.Repeat("x", 73)))
		email, session := a.user()
		a.is("400 invalid_credentials", a.signIn(email, password[:len(password)-1]))
		a.want("400 invalid_credentials", "PUT /user", session.token(), object{"password": "another one", "current_password": "wrong"})
	}},
	{"V2.1", "the empty password of a user who has none", func(a *app, _ *provider) {
		email := newEmail()
		a.want("200", "POST /admin/users", a.service, object{"email": email, "email_confirm": true})
		a.is("400 invalid_credentials", a.signIn(email, ""))
	}},
	{"V2.2", "guessing a password, also concurrently", func(a *app, _ *provider) {
		email, _ := a.user()
		for _, target := range []string{email, newEmail()} {
			a.equal(fmt.Sprint(concurrently(14, func(i int) answer { return a.signIn(target, fmt.Sprint("guess", i)) })), "map[400:10 429:4]")
		}
		a.is("429", a.signIn(strings.ToUpper(email), password))
	}},
	{"V2.2", "many attempts from one address", func(a *app, _ *provider) {
		a.configure("address_limit => 3")
		a.headers = map[string]string{"X-Forwarded-For": "192.0.2.1"}
		a.equal(fmt.Sprint(concurrently(6, func(int) answer { return a.verify("email", newEmail(), "123456") })), "map[403:3 429:3]")
	}},
	{"V2.2", "a flood of mail", func(a *app, _ *provider) {
		known, _ := a.user()
		a.configure("mail_interval => '1 hour', mails_per_hour => 3")
		for _, email := range []string{known, newEmail()} {
			a.want("200", "POST /recover", "", object{"email": email})
			a.want("429 over_email_send_rate_limit", "POST /recover", "", object{"email": email})
		}
		a.want("200", "POST /otp", "", object{"email": newEmail()})
		a.want("429 over_email_send_rate_limit", "POST /otp", "", object{"email": newEmail()})
	}},
	{"V2.2", "more hashing than the queue holds", func(a *app, _ *provider) {
		email, session := a.user()
		release := auth.OccupyHasher(a.host())
		a.equal(fmt.Sprint(concurrently(20, func(int) answer { return a.signIn(email, password) })), "map[429:20]")
		a.is("200", a.refresh(session))
		release()
		a.is("200", a.signIn(email, password))
	}},
	{"V2.2", "telling registered addresses by the answer", func(a *app, _ *provider) {
		known, session := a.user()
		unknown := newEmail()
		a.equal(a.signIn(known, "wrong").String(), a.signIn(unknown, "wrong").String())
		a.equal(a.verify("email", known, "1").String(), a.verify("email", unknown, "1").String())
		for _, request := range []string{"POST /recover", "POST /resend", "POST /otp"} {
			a.equal(a.send(request, "", object{"email": known, "type": "signup"}).String(), a.send(request, "", object{"email": unknown, "type": "signup"}).String())
		}
		if r := a.is("200", a.signUp(known, "another one")); strings.Contains(r.body, session.claim("sub")) {
			a.t.Errorf("a second sign-up shows the user: %s", r)
		}
		a.is("400", a.signIn(known, "another one"))
	}},
	{"V2.3", "the password of whoever registered the address first", func(a *app, p *provider) {
		for _, arrive := range []func(email string) answer{
			func(email string) answer { a.send("POST /otp", "", object{"email": email}); return a.follow(email) },
			func(email string) answer { a.send("POST /recover", "", object{"email": email}); return a.follow(email) },
			func(email string) answer {
				a.send("POST /invite", a.service, object{"email": email})
				return a.follow(email)
			},
			func(email string) answer { a.signUp(email, "the owner's own"); return a.follow(email) },
			func(email string) answer { return p.signIn(a, verified(email)) },
		} {
			email := newEmail()
			a.is("200", a.signUp(email, password))
			a.is("303 access_token", arrive(email))
			a.is("400 invalid_credentials", a.signIn(email, password))
		}
	}},
	{"V2.3", "the password of whoever registers while the owner expects a mail", func(a *app, _ *provider) {
		for request, bearer := range map[string]string{"POST /signup": "", "POST /otp": "", "POST /invite": a.service} {
			email := newEmail()
			a.want("200", request, bearer, object{"email": email, "password": "the owner's own", "data": object{"private": "diary"}})
			a.equal(a.is("200", a.signUp(email, password)).get("user_metadata.private"), "")
			a.is("303 access_token", a.follow(email))
			a.is("400 invalid_credentials", a.signIn(email, password))
		}
	}},
	{"V2.3", "linking by an address that the provider has not verified", func(a *app, p *provider) {
		email, _ := a.user()
		for _, status := range []any{false, "false", nil} {
			a.is("303 provider_email_needs_verification", p.signIn(a, object{"sub": email, "email": email, "email_verified": status}))
		}
	}},
	{"V2.3", "linking to an account that has not proven its address", func(a *app, p *provider) {
		a.configure("confirm_email => false")
		email := newEmail()
		session := a.is("200 access_token", a.signUp(email, password))
		a.configure("confirm_email => true, manual_linking => true")
		a.want("200", "POST /token?grant_type=id_token", session.token(), object{"provider": "mock", "id_token": p.idToken(object{"sub": "stranger", "email": email}), "link_identity": true})
		a.want("422 email_conflict", "DELETE /user/identities/"+session.get("user.identities.identity_id"), session.token(), nil)
		a.is("303 email_exists", p.signIn(a, verified(email)))
	}},
	{"V2.5", "a change of address that one mailbox confirms twice", func(a *app, _ *provider) {
		email, session := a.user()
		changed := newEmail()
		a.want("200", "PUT /user", session.token(), object{"email": changed})
		a.is("303 message=", a.follow(changed))
		a.want("200", "POST /resend", "", object{"type": "email_change", "email": email})
		a.is("303 message=", a.follow(changed))
		a.equal(a.want("200", "GET /user", session.token(), nil).get("email"), email)
	}},
	{"V2.5", "a link from before a change of password or address", func(a *app, _ *provider) {
		for _, change := range []object{{"password": "another one"}, {"email": newEmail()}} {
			email, session := a.user()
			a.want("200", "POST /recover", "", object{"email": email})
			a.want("200", "PUT /admin/users/"+session.claim("sub"), a.service, change)
			a.is("303 otp_expired", a.follow(email))
		}
	}},
	{"V2.7", "a link that is reused, also concurrently, or replaced, or expired", func(a *app, _ *provider) {
		email := newEmail()
		a.signUp(email, password)
		token := object{"type": "signup", "token_hash": a.mail(email, "substring(link FROM 'token=(\\w+)')")}
		a.equal(fmt.Sprint(concurrently(6, func(int) answer { return a.send("POST /verify", "", token) })), "map[200:1 403:5]")
		a.is("303 otp_expired", a.follow(email))
		a.is("403", a.verify("signup", email, a.mail(email, "code")))
		a.want("200", "POST /otp", "", object{"email": email})
		replaced := a.mail(email, "link")
		a.want("200", "POST /otp", "", object{"email": email})
		a.want("303 otp_expired", "GET "+replaced, "", nil)
		a.Run("UPDATE auth.one_time_tokens SET created_at = created_at - interval '61 minutes'")
		a.is("303 otp_expired", a.follow(email))
		a.is("403", a.verify("email", email, a.mail(email, "code")))
	}},
	{"V2.7", "a code for another purpose or user", func(a *app, _ *provider) {
		email, session := a.user()
		other, _ := a.user()
		a.want("200", "GET /reauthenticate", session.token(), nil)
		a.is("403", a.verify("email", email, a.mail(email, "code")))
		a.want("200", "POST /otp", "", object{"email": email})
		a.is("403", a.verify("email", other, a.mail(email, "code")))
	}},
	{"V2.7", "guessing a code, also concurrently and after a new mail", func(a *app, _ *provider) {
		email := newEmail()
		a.want("200", "POST /otp", "", object{"email": email})
		a.equal(fmt.Sprint(concurrently(20, func(i int) answer { return a.verify("email", email, fmt.Sprint(i)) })), "map[403:5 429:15]")
		a.want("200", "POST /otp", "", object{"email": email})
		a.is("429", a.verify("email", email, a.mail(email, "code")))
		a.is("303 access_token", a.follow(email))
	}},
	{"V2.7", "signing in with what the schema auth stores", func(a *app, _ *provider) {
		email, session := a.user()
		f := a.enroll(session)
		a.want("200", "POST /otp", "", withPKCE(object{"email": email}))
		code := a.follow(email).parameter("code")
		a.want("200", "POST /recover", "", object{"email": email})
		stored := a.Run(`SELECT string_agg(query_to_xml('TABLE ' || oid::regclass, false, false, '')::text, '') FROM pg_class WHERE relnamespace = 'auth'::regnamespace AND relkind = 'r'`)
		for _, secret := range []string{password, f.secret, code, session.get("refresh_token"), ">" + a.mail(email, "code") + "<", a.mail(email, "substring(link FROM 'token=(\\w+)')")} {
			if strings.Contains(stored, secret) {
				a.t.Errorf("%q is stored", secret)
			}
		}
		a.want("403", "POST /verify", "", object{"type": "recovery", "token_hash": a.Run("SELECT token_hash FROM auth.one_time_tokens WHERE relates_to = '" + email + "'")})
		a.want("400", "POST /token?grant_type=refresh_token", "", object{"refresh_token": a.Run("SELECT token FROM auth.refresh_tokens ORDER BY id DESC LIMIT 1")})
	}},
	{"V2.8", "a TOTP code that is reused, old, or guessed", func(a *app, _ *provider) {
		email, session := a.user()
		f := a.enroll(session)
		code := f.code(0)
		a.is("200", a.answerFactor(session, f, code))
		session = a.signIn(email, password)
		a.is("422 mfa_verification_failed", a.answerFactor(session, f, code))
		a.is("422 mfa_verification_failed", a.answerFactor(session, f, f.code(-2*time.Minute)))
		a.equal(fmt.Sprint(concurrently(10, func(i int) answer { return a.answerFactor(session, f, fmt.Sprint(i)) })), "map[422:3 429:7]")
		_, other := a.user()
		a.is("404", a.answerFactor(other, f, f.code(0)))
	}},
	{"V3.3", "a session after sign-out, a new password, a ban or its timeout", func(a *app, _ *provider) {
		for _, end := range []func(email string, session answer){
			func(_ string, s answer) { a.want("204", "POST /logout", s.token(), nil) },
			func(email string, _ answer) {
				a.want("200", "PUT /user", a.signIn(email, password).token(), object{"password": "another one"})
			},
			func(_ string, s answer) {
				a.want("200", "PUT /admin/users/"+s.claim("sub"), a.service, object{"ban_duration": "1h"})
			},
			func(string, answer) { a.Run("UPDATE auth.sessions SET updated_at = now() - interval '91 days'") },
			func(string, answer) {
				a.Run("SELECT datapunk.configure_auth(session_lifetime => '1 day'); UPDATE auth.sessions SET created_at = now() - interval '25 hours'")
			},
		} {
			email, session := a.user()
			end(email, session)
			a.is("400", a.refresh(session))
			a.want("403", "GET /user", session.token(), nil)
		}
	}},
	{"V3.5", "a refresh token that is reused", func(a *app, _ *provider) {
		_, first := a.user()
		second := a.is("200", a.refresh(a.refresh(first)))
		a.Run("UPDATE auth.refresh_tokens SET updated_at = now() - interval '11 seconds'")
		a.is("400 refresh_token_already_used", a.refresh(first))
		a.is("400", a.refresh(second))
		a.want("403 session_not_found", "GET /user", second.token(), nil)
	}},
	{"V3.5", "a forged, unsigned or expired access token", func(a *app, _ *provider) {
		_, session := a.user()
		parts, encode := strings.Split(session.token(), "."), base64.RawURLEncoding.EncodeToString
		claims := encode([]byte(`{"role": "service_role"}`))
		for _, token := range []string{parts[0] + "." + claims + "." + parts[2], encode([]byte(`{"alg": "none"}`)) + "." + claims + ".",
			a.Run(`SELECT datapunk.sign_jwt('{"role": "service_role"}', '-1 hour')`)} {
			a.want("403 bad_jwt", "GET /admin/users", token, nil)
		}
	}},
	{"V3.5", "a code of PKCE that is reused, expired, or redeemed without its verifier", func(a *app, p *provider) {
		code := func() string { return p.signInAt(a, pkceQuery, verified(newEmail())).parameter("code") }
		first := code()
		a.is("400 bad_code_verifier", a.exchange(first, verifier+"x"))
		a.is("200", a.exchange(first, verifier))
		a.is("404", a.exchange(first, verifier))
		second := code()
		a.Run("UPDATE auth.flow_state SET auth_code_issued_at = now() - interval '6 minutes'")
		a.is("422 flow_state_expired", a.exchange(second, verifier))
	}},
	{"V3.5", "a state that is unknown or reused", func(a *app, p *provider) {
		callback := p.approve(a.send("GET /authorize?provider=mock", "", nil).location(), verified(newEmail()))
		a.want("303 bad_oauth_state", "GET "+strings.Replace(callback, "state=", "state=0", 1), "", nil)
		a.want("303 access_token", "GET "+callback, "", nil)
		a.want("303 bad_oauth_state", "GET "+callback, "", nil)
	}},
	{"V3.5", "an ID token of another issuer, client or sign-in, or an expired one", func(a *app, p *provider) {
		for name, value := range (object{"iss": "https://other.example", "aud": "other", "nonce": "other", "exp": 1, "sub": ""}) {
			claims := verified(newEmail())
			claims[name] = value
			a.is("303 error=", p.signIn(a, claims))
			a.want("400 bad_jwt", "POST /token?grant_type=id_token", "", object{"provider": "mock", "id_token": p.idToken(claims)})
		}
	}},
	{"V3.7", "sensitive changes without the second factor", func(a *app, p *provider) {
		a.configure("manual_linking => true")
		email, earlier := a.user()
		f := a.enroll(earlier)
		raised := a.is("200", a.answerFactor(earlier, f, f.code(0)))
		a.is("400", a.refresh(earlier))
		pending := a.enroll(raised)
		for _, session := range []answer{earlier, a.signIn(email, password)} {
			for _, change := range []object{{"password": "another one"}, {"email": newEmail()}} {
				a.want("403 insufficient_aal", "PUT /user", session.token(), change)
			}
			a.want("403 insufficient_aal", "POST /factors", session.token(), object{"factor_type": "totp"})
			a.want("403 insufficient_aal", "DELETE /factors/"+f.id, session.token(), nil)
			a.want("403 insufficient_aal", "GET /user/identities/authorize?provider=mock", session.token(), nil)
			a.want("403 insufficient_aal", "DELETE /user/identities/"+f.id, session.token(), nil)
			a.want("403 insufficient_aal", "POST /token?grant_type=id_token", session.token(), object{"provider": "mock", "id_token": p.idToken(verified(newEmail())), "link_identity": true})
			a.is("403 insufficient_aal", a.answerFactor(session, pending, pending.code(0)))
		}
	}},
	{"V4.1", "administration or privileges for a user", func(a *app, _ *provider) {
		_, session := a.user()
		for _, bearer := range []string{"", a.anon, session.token()} {
			for _, request := range []string{"GET /admin/users", "POST /invite", "POST /admin/generate_link", "DELETE /admin/users/" + session.claim("sub")} {
				a.want("403 not_admin", request, bearer, object{})
			}
		}
		a.want("401", "GET "+a.base+"/admin/users", "", nil)
		a.want("403 not_admin", "PUT /user", session.token(), object{"app_metadata": object{"admin": true}})
		r := a.want("200", "POST /signup", "", object{"email": newEmail(), "password": password, "role": "service_role", "email_confirm": true, "app_metadata": object{"admin": true}})
		a.equal(r.get("role")+r.get("email_confirmed_at")+r.get("app_metadata.admin"), "authenticated")
		a.Fails("BEGIN; SET LOCAL ROLE authenticated; TABLE auth.users", "42501")
		a.Run("ROLLBACK")
	}},
	{"V5.1", "a foreign redirect", func(a *app, p *provider) {
		a.configure("redirect_urls => '{https://*.example.com/in/**, myapp://login}'")
		landing := func(target string) answer {
			return a.send("GET /verify?type=signup&token=x&redirect_to="+url.QueryEscape(target), "", nil)
		}
		for _, target := range []string{"https://evil.example", "//evil.example", site + "@evil.example", site + ".evil.example", site + "1", site + `\@evil.example`,
			"https://localhost:3000", "javascript://localhost:3000/%0aalert(1)", "https://evil.example/.example.com/in/x", "https://evil.example?.example.com/in/x",
			"https://evil.example#.example.com/in/x", "https://a.b.example.com/in/x", "https://a.example.com/out", "https://a.example.com/in/../out",
			"https://a.example.com/in/%2e%2e/out", "http://a.example.com/in/x", "myapp://login.evil", site + "/\r\nSet-Cookie: a=b"} {
			a.is("303 "+site+"?error=", landing(target))
		}
		for _, target := range []string{site + "/x", "https://a.example.com/in/x/y", "myapp://login"} {
			a.is("303 "+target+"?error=", landing(target))
		}
		a.is("303 "+site+"#access_token", p.signInAt(a, "&redirect_to=https://evil.example", verified(newEmail())))
	}},
	{"V5.1", "a link to the request's Host or Referer", func(a *app, _ *provider) {
		email := newEmail()
		a.headers = map[string]string{"Host": "localhost:1", "X-Forwarded-Host": "evil.example", "Referer": "https://evil.example/"}
		a.is("200", a.signUp(email, password))
		a.equal(a.mail(email, "regexp_replace(link, 'token=\\w+', '')"), a.base+"/verify?&type=signup&redirect_to="+site)
	}},
	{"V5.2", "line breaks in mail headers", func(a *app, _ *provider) {
		for _, email := range []string{"a@example.com\r\nBcc: b@example.com", "a@example.com,b@example.com", "A <a@example.com>", "\"a\nb\"@example.com", "\u212a@example.com", "a\x00@example.com"} {
			a.is("400 validation_failed", a.signUp(email, password))
		}
		email := newEmail()
		a.Run("SELECT datapunk.set_mail_template('confirmation', 'Hello {{ .Data.name }}')")
		a.want("200", "POST /otp", "", object{"email": email, "data": object{"name": "A\r\nBcc:\u2028b@example.com"}})
		a.equal(a.mail(email, "subject"), "Hello A Bcc: b@example.com")
	}},
	{"V5.2", "markup in a mail", func(a *app, _ *provider) {
		email := newEmail()
		a.Run(`SELECT datapunk.set_mail_template('confirmation', body => '{{.Data.a.b}}<a title={{ .Data.a.b }} href="{{ .SiteURL }}/?n={{ .Data.a.b }}">{{ .Data.none }}')`)
		a.want("200", "POST /otp", "", object{"email": email, "data": object{"a": object{"b": `<b x="{{.Token}}">`}}})
		a.equal(a.mail(email, "body"), `&lt;b x=&#34;{{.Token}}&#34;&gt;<a title=&lt;b&#32;x&#61;&#34;{{.Token}}&#34;&gt; href="`+site+`/?n=%3cb%20x%3d%22%7b%7b.Token%7d%7d%22%3e">`)
	}},
	{"V5.2", "data on which a mail template fails", func(a *app, _ *provider) {
		email := newEmail()
		a.Run(`SELECT datapunk.set_mail_template('confirmation', '{{ if eq .Data.locale "pt" }}Olá{{ end }}')`)
		a.want("200", "POST /otp", "", object{"email": email, "data": object{"locale": object{"a": 1}}})
		a.equal(a.mail(email, "subject"), "Confirm your address")
	}},
	{"V13.1", "oversized input", func(a *app, _ *provider) {
		_, session := a.user()
		a.want("413", "POST /signup", "", object{"email": strings.Repeat("x", 70_000)})
		a.want("200", "PUT /user", session.token(), object{"data": object{"a": strings.Repeat("x", 7800)}})
		a.want("400 metadata", "PUT /user", session.token(), object{"data": object{"b": strings.Repeat("x", 1000)}})
		a.want("200", "GET /user", a.refresh(session).token(), nil)
	}},
}

func TestWhatMustFail(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := startProvider(t)
	_, shared := start(t, p.allowed())
	p.register(shared)
	for _, r := range refusals {
		t.Run(r.section+" "+r.name, func(t *testing.T) {
			a := *shared
			a.t = t
			defer shared.configure(`mail_interval => '0', address_limit => 100000, mails_per_hour => 100000, confirm_email => true, session_lifetime => '0'`)
			r.try(&a, p)
		})
	}
}
