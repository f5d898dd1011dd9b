// Acting as a role or as an application's user.
import { type Query, records, run } from "../api";
import { type Bind, Input, searching } from "../components/field";
import { useRoles } from "../hooks";
import { literal } from "../sql";

export const [asUser, asRole] = ["Application user", "Role"];
export const noChoice = { as: asRole, role: "", user: "" };
export type Choice = typeof noChoice;

export interface Identity {
  role: string;
  /** The user's address or ID. */
  user?: string;
  /** Those of the user's token, in JSON. */
  claims?: string;
  /** Why the user could not get a token now. */
  obstacle?: string;
}

/** Returns rows with one column, a JSON array of the query's texts. */
export const queryAs = ({ role, claims }: Identity, sql: string): Query => ({
  sql: "SELECT texts FROM pg_datapunk.query_as($1, $2, $3)",
  params: [role, sql, claims ?? null],
});

const users = {
  sql: `SELECT coalesce(email, id::text) FROM auth.users
    WHERE deleted_at IS NULL AND strpos(lower(coalesce(email, id::text)), lower($1)) > 0 ORDER BY 1 LIMIT 20`,
};

const option = (name: string) => `(SELECT value #>> '{}' FROM pg_datapunk.auth_options WHERE name = '${name}')`;

/** The claims are those of tx.grant in feature/app/auth, after a sign-in without a second factor. */
const token = `SELECT id, ${option("claims_hook")} AS hook, ${option("hook.custom_access_token")} AS endpoint, method,
    CASE WHEN banned_until > now() THEN 'is banned' WHEN confirmed_at IS NULL AND NOT is_anonymous THEN 'is not confirmed' END AS obstacle,
    jsonb_build_object('iss', ${option("api_url")} || '/auth/v1', 'sub', id, 'aud', coalesce(nullif(aud, ''), 'authenticated'),
      'role', coalesce(nullif(role, ''), 'authenticated'), 'iat', at, 'exp', at + ${option("token_lifetime")}::bigint,
      'email', coalesce(lower(email), ''), 'phone', coalesce(phone, ''), 'app_metadata', coalesce(raw_app_meta_data, '{}'),
      'user_metadata', coalesce(raw_user_meta_data, '{}'), 'aal', 'aal1', 'session_id', gen_random_uuid(), 'is_anonymous', is_anonymous,
      'amr', jsonb_build_array(jsonb_build_object('method', method, 'timestamp', at))) AS claims
  FROM auth.users, LATERAL (SELECT floor(extract(epoch FROM now()))::bigint, CASE WHEN is_anonymous THEN 'anonymous' ELSE 'password' END) s (at, method)
  WHERE deleted_at IS NULL AND (lower(email) = lower($1) OR id::text = $1) ORDER BY is_sso_user, email <> $1, id LIMIT 1`;

/** Calls the hook as sign-in does, but read-only. Its JSON stays text, since parsing would round large numbers. */
async function applyHook(hook: string, id: string, method: string, claims: string, signal: AbortSignal): Promise<string> {
  const event = `{"user_id": "${id}", "authentication_method": "${method}", "claims": ${claims}}`;
  const sql = `SELECT r ->> 'claims', r #>> '{error,message}' FROM (SELECT ${hook}(${literal(event)}::jsonb)
    FROM pg_catalog.set_config('search_path', 'auth', true) OFFSET 0) hook (r)`;
  const { rows } = await run(queryAs({ role: "supabase_auth_admin" }, sql), signal);
  const [changed, refusal] = JSON.parse(rows[0]?.[0] ?? "[]");
  if (refusal || !changed) throw new Error(`The claims hook refuses this user a token: ${refusal ?? "it returns no claims"}`);
  return changed;
}

export async function identify({ as, role, user }: Choice, signal: AbortSignal): Promise<Identity> {
  if (as === asRole) return { role };
  const [found] = records<"id" | "hook" | "endpoint" | "method" | "obstacle" | "claims">(
    await run({ sql: token, params: [user.trim()] }, signal),
  );
  if (!found) throw new Error(`No user has the address or ID ${user}.`);
  if (found.endpoint) throw new Error("Users' claims come from an HTTP hook, which the console does not call. Act as a role instead.");
  const claims = found.hook ? await applyHook(found.hook, found.id, found.method, found.claims, signal) : found.claims;
  return { role: JSON.parse(claims).role, user, claims, obstacle: found.obstacle };
}

export async function signToken({ role, claims }: Identity, signal: AbortSignal): Promise<string> {
  const { rows } = await run({ sql: "SELECT pg_datapunk.sign_jwt($1)", params: [claims ?? JSON.stringify({ role })] }, signal);
  return rows[0]?.[0] ?? "";
}

const RoleInput = ({ bind }: { bind: Bind<Choice> }) => <Input label="Role" required options={["", ...useRoles()]} {...bind.role} />;

/** The input that the choice's kind needs, if any. */
export function IdentityInput({ bind }: { bind: Bind<Choice> }) {
  const kind = bind.as.value;
  if (kind === asRole) return <RoleInput bind={bind} />;
  return kind === asUser ? <Input label="User" required placeholder="Address or ID" lookup={searching(users)} {...bind.user} /> : null;
}
