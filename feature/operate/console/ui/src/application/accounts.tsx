// The rows of auth.users. The statements are those of the admin API in feature/app/auth.
import { useState } from "preact/hooks";
import type { Row } from "../api";
import { code, time } from "../components/cells";
import { Flag, Input } from "../components/field";
import { Action } from "../components/form";
import { Pager, Search } from "../components/input";
import { Await, Card, Empty, Scroll, Tiles } from "../components/layout";
import { Report } from "../components/report";
import { counted, number } from "../format";
import { useLatest, useRows, useSettled } from "../hooks";
import { literal } from "../sql";

type Account = Row<"id" | "name" | "state" | "confirmed" | "providers" | "created_at" | "last_sign_in_at">;

const fields = `id, coalesce(nullif(email, ''), nullif(phone, ''), id::text) AS name, created_at, last_sign_in_at,
  CASE WHEN deleted_at IS NOT NULL THEN 'deleted' WHEN banned_until > now() THEN 'banned' WHEN is_anonymous THEN 'anonymous'
    WHEN confirmed_at IS NULL THEN 'unconfirmed' ELSE 'active' END AS state, email_confirmed_at IS NOT NULL OR coalesce(email, '') = '' AS confirmed,
  (SELECT string_agg(provider, ', ' ORDER BY provider) FROM auth.identities WHERE user_id = u.id) AS providers`;

const matching = `FROM auth.users WHERE $1 = '' OR strpos(lower(concat_ws(' ', email, phone, id, raw_user_meta_data ->> 'full_name',
  raw_user_meta_data ->> 'name')), lower($1)) > 0`;
const newestFirst = "ORDER BY created_at DESC NULLS LAST, id";
const pageSize = 50;

const tones: Record<string, string> = { active: "good", unconfirmed: "warn", banned: "bad" };
const stateBadge = (state: string) => <span class={`badge ${tones[state] ?? "info"}`}>{state}</span>;

const confirm = (id: string) => [
  `UPDATE auth.users SET email_confirmed_at = now(), is_anonymous = false, updated_at = now(),
  raw_user_meta_data = jsonb_set(raw_user_meta_data, '{email_verified}', 'true', false) WHERE id = ${id}`,
  `UPDATE auth.identities SET identity_data = identity_data || '{"email_verified": true}' WHERE user_id = ${id} AND provider = 'email'`,
];

const endSessions = (id: string) => [
  `DELETE FROM auth.sessions WHERE user_id = ${id}`,
  `DELETE FROM auth.flow_state WHERE user_id = ${id}`,
];

const settings = `SELECT (SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pgcrypto') AS crypto,
  (SELECT value FROM pg_datapunk.auth_options WHERE name = 'min_password_length') AS shortest`;

function CreateUser() {
  const [found] = useRows<"crypto" | "shortest">({ sql: settings }).data ?? [];
  if (!found) return null;
  const { crypto: schema, shortest } = found;
  const acceptable = (password: string) => [...password].length >= Number(shortest) && new TextEncoder().encode(password).length <= 72;
  const initial = { email: "", password: "", confirmed: true };
  const sql = (v: typeof initial) => {
    if (!/^[^@\s]+@[^@\s]+$/.test(v.email.trim()) || !acceptable(v.password)) return [];
    const email = literal(v.email.trim().toLowerCase());
    const id = `(SELECT id FROM auth.users WHERE email = ${email} AND NOT is_sso_user)`;
    // The server does not log the constants of a statement that calls crypt. Triggers expect the confirmation to be an update.
    return [
      `INSERT INTO auth.users (id, instance_id, aud, role, email, encrypted_password, raw_app_meta_data, raw_user_meta_data, created_at, updated_at)
  VALUES (gen_random_uuid(), '00000000-0000-0000-0000-000000000000', 'authenticated', 'authenticated', ${email},
    ${schema}.crypt(${literal(v.password)}, ${schema}.gen_salt('bf', 10)), '{"provider": "email", "providers": ["email"]}', '{}', now(), now())`,
      `INSERT INTO auth.identities (provider, provider_id, user_id, identity_data, created_at, updated_at)
  SELECT 'email', id, id, jsonb_build_object('sub', id, 'email', ${email}, 'email_verified', false), now(), now() FROM ${id} u`,
      ...(v.confirmed ? confirm(id) : []),
    ];
  };
  return (
    <Action
      label="Create user"
      kind="primary"
      secret="password"
      initial={initial}
      sql={sql}
      inputs={(bind) => (
        <>
          <Input label="Email" required placeholder="name@example.com" {...bind.email} />
          <Input label="Password" type="password" required hint={`From ${shortest} characters to 72 bytes.`} {...bind.password} />
          <Flag label="Confirmed, so that the user can sign in at once. No mail is sent." {...bind.confirmed} />
        </>
      )}
    />
  );
}

function AccountActions({ account: { id: uuid, name, state, confirmed } }: { account: Account }) {
  const id = literal(uuid);
  const ban = (until: string) => `UPDATE auth.users SET banned_until = ${until}, updated_at = now() WHERE id = ${id}`;
  const tokens = "Access tokens that were issued stay valid until they expire.";
  return (
    <>
      {confirmed !== "t" && <Action label="Confirm" title={`Confirm ${name}`} sql={() => confirm(id)} />}
      {state === "banned" ? (
        <Action label="Lift ban" title={`Lift the ban of ${name}`} sql={() => ban("NULL")} />
      ) : (
        <Action
          label="Ban"
          title={`Ban ${name}`}
          about={`The user can neither sign in nor refresh a session. ${tokens}`}
          fields={{ duration: { label: "For", value: "100 years", required: true, suggestions: ["1 day", "30 days", "100 years"] } }}
          sql={({ duration }) => ban(`now() + interval ${literal(duration)}`)}
        />
      )}
      <Action label="End sessions" title={`End the sessions of ${name}`} about={tokens} sql={() => endSessions(id)} />
      <Action
        label="Delete"
        kind="danger"
        title={`Delete ${name}`}
        about={`Rows that reference the user with ON DELETE CASCADE are deleted too. ${tokens}`}
        sql={() => [`DELETE FROM auth.flow_state WHERE user_id = ${id}`, `DELETE FROM auth.users WHERE id = ${id}`]}
      />
    </>
  );
}

/** Unlike a Report, it searches and pages on the server. */
export function Accounts() {
  const [typed, setTyped] = useState("");
  const search = useSettled(typed.trim());
  const [place, setPlace] = useState({ search, page: 0 });
  const page = place.search === search ? place.page : 0;
  const loaded = useRows<keyof Account>({
    sql: `SELECT ${fields} FROM auth.users u
      WHERE id IN (SELECT id ${matching} ${newestFirst} LIMIT ${pageSize} OFFSET ${page * pageSize}) ${newestFirst}`,
    params: [search],
  });
  const total = useLatest(useRows<"count">({ sql: `SELECT count(*) ${matching}`, params: [search] }).data)?.[0]?.count;
  const table = (accounts: Account[]) => (
    <Scroll label="Users">
      <table class="report">
        <thead>
          <tr>
            {["User", "State", "Providers", "Created", "Last sign-in"].map((heading) => (
              <th key={heading}>{heading}</th>
            ))}
            <th class="number">Actions</th>
          </tr>
        </thead>
        <tbody>
          {accounts.map((a) => (
            <tr key={a.id}>
              <td data-label="User">
                <a href={`#/users/${a.id}`}>{a.name}</a>
              </td>
              <td data-label="State">{stateBadge(a.state)}</td>
              <td data-label="Providers">{a.providers || null}</td>
              <td data-label="Created">{time(a.created_at) || null}</td>
              <td data-label="Last sign-in">{time(a.last_sign_in_at) || null}</td>
              <td class="actions">
                <AccountActions account={a} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
  return (
    <Card
      title="Application users"
      about={total && counted(Number(total), "user") + (search && " found")}
      tools={
        <>
          <Search label="Search users" placeholder="Address, name or ID" onChange={setTyped} />
          <CreateUser />
        </>
      }
    >
      <Await value={loaded}>
        {(accounts) =>
          accounts.length ? table(accounts) : <Empty>{search || page ? "No user matches." : "Nobody has signed up yet."}</Empty>
        }
      </Await>
      {(page > 0 || Number(total) > pageSize) && (
        <div class="foot">
          Page {number(page + 1)} of {number(Math.ceil(Number(total) / pageSize))}
          <Pager page={page} more={(page + 1) * pageSize < Number(total)} onChange={(next) => setPlace({ search, page: next })} />
        </div>
      )}
    </Card>
  );
}

export function AccountDetails({ id }: { id: string }) {
  const loaded = useRows<keyof Account | "role" | "own" | "app">({
    sql: `SELECT ${fields}, role, raw_user_meta_data AS own, raw_app_meta_data AS app FROM auth.users u WHERE id = $1`,
    params: [id],
  });
  return (
    <Await value={loaded}>
      {([a]) =>
        a ? (
          <>
            <div class="row apart">
              <div>
                <h2>{a.name}</h2>
                <code class="muted">{a.id}</code>
              </div>
              <div class="row">
                <AccountActions account={a} />
              </div>
            </div>
            <Tiles
              values={{ State: stateBadge(a.state), Role: a.role, Created: time(a.created_at), "Last sign-in": time(a.last_sign_in_at) }}
            />
            <Report
              title="Identities"
              sql="SELECT provider, provider_id, identity_data, last_sign_in_at FROM auth.identities WHERE user_id = $1 ORDER BY 1"
              params={[id]}
              empty="The user has none."
              columns={{ provider: "Provider", provider_id: "ID", identity_data: ["Data", code], last_sign_in_at: ["Last sign-in", time] }}
            />
            <Report
              title="Sessions"
              sql="SELECT created_at, updated_at, aal, host(ip) AS ip, user_agent FROM auth.sessions WHERE user_id = $1 ORDER BY 2 DESC"
              params={[id]}
              empty="The user is not signed in."
              columns={{ created_at: ["Began", time], updated_at: ["Refreshed", time], aal: "Level", ip: "Address", user_agent: "Client" }}
            />
            <Card title="Metadata">
              <div class="padded pairs">
                <div class="field">
                  Set by the user <pre>{a.own || "{}"}</pre>
                </div>
                <div class="field">
                  Set by the application <pre>{a.app || "{}"}</pre>
                </div>
              </div>
            </Card>
          </>
        ) : (
          <Empty>This user does not exist.</Empty>
        )
      }
    </Await>
  );
}
