// The main options of sign-in, and its providers.
import type { Row } from "../api";
import { flag } from "../components/cells";
import { Flag, Input } from "../components/field";
import { Action, replaces, sameEdits, unchanged } from "../components/form";
import { Await, Card } from "../components/layout";
import { Report } from "../components/report";
import { useRows } from "../hooks";
import { builtin, literal } from "../sql";

const labels = {
  site_url: "Site URL",
  api_url: "API URL",
  redirect_urls: "Other redirect URLs",
  min_password_length: "Shortest password",
  token_lifetime: "Lifetime of access tokens, in seconds",
  claims_hook: "Claims hook",
  sign_up: "Anybody may sign up",
  email_sign_in: "Passwords, links and codes work",
  confirm_email: "New users confirm their address",
  anonymous_users: "Anonymous users are allowed",
};

type Name = keyof typeof labels;
const names = Object.keys(labels) as Name[];

const options = `SELECT name, jsonb_typeof(value) AS type, CASE jsonb_typeof(value) WHEN 'array'
  THEN array_to_string(ARRAY(SELECT jsonb_array_elements_text(value)), chr(10)) ELSE value #>> '{}' END AS value FROM pg_datapunk.auth_options`;

const asOneRow = `SELECT ${names.map((name) => `max(value) FILTER (WHERE name = '${name}') AS ${name}`).join(", ")} FROM (${options}) o`;

const argument = (name: Name, text: string) =>
  name === "redirect_urls" ? `ARRAY[${text.split(/\s+/).filter(Boolean).map(literal).join(", ")}]::text[]` : literal(text);

function Options({ rows }: { rows: Row<"name" | "type" | "value">[] }) {
  const find = (name: string) => rows.find((row) => row.name === name);
  const old = Object.fromEntries(names.map((name) => [name, find(name)?.value ?? ""])) as Row<Name>;
  const isFlag = (name: Name) => find(name)?.type === "boolean";
  const edit = (
    <Action
      label="Change options"
      verb="Save"
      initial={old}
      inputs={(bind, values) =>
        names.map((name) =>
          isFlag(name) ? (
            <Flag key={name} label={labels[name]} value={values[name] === "true"} onChange={(on) => bind[name].onChange(String(on))} />
          ) : (
            <Input
              key={name}
              label={labels[name]}
              type={name === "redirect_urls" ? "lines" : undefined}
              placeholder={name === "claims_hook" ? "schema.function" : undefined}
              {...bind[name]}
            />
          ),
        )
      }
      check={(values) => sameEdits({ sql: asOneRow }, old, "", old, values)}
      sql={(values) => {
        const changed = names.filter((name) => values[name] !== old[name]).map((name) => `${name} => ${argument(name, values[name])}`);
        return [changed.length > 0 && `SELECT pg_datapunk.configure_auth(${changed.join(", ")})`];
      }}
    />
  );
  return (
    <Card title="Options" about="datapunk.auth_options has all, also those of the mail server." tools={edit}>
      <dl class="options">
        {names.map((name) => (
          <div key={name} class="choice">
            <dt>{labels[name]}</dt>
            <dd>{isFlag(name) ? (old[name] === "true" ? "yes" : "no") : old[name] || <i>none</i>}</dd>
          </div>
        ))}
      </dl>
    </Card>
  );
}

const providers = `SELECT substr(name, 10) AS name, array_to_string(ARRAY(SELECT jsonb_array_elements_text(value -> 'client_ids')), ',') AS client_id,
  value ->> 'url' AS url, value ->> 'scopes' AS scopes, (value ->> 'trust_email')::bool AS trust_email,
  (value ->> 'skip_nonce_check')::bool AS skip_nonce_check
  FROM pg_datapunk.auth_options WHERE name LIKE 'provider.%' ORDER BY 1`;

const blankProvider = { name: "", client_id: "", url: "", scopes: "", trust_email: "", skip_nonce_check: "" };

function SetProvider({ old, callback }: { old?: typeof blankProvider; callback: string }) {
  return (
    <Action
      label={old ? "Edit" : "Add provider"}
      verb="Save"
      about={`Register ${callback} with the provider, and add its hosts to the setting datapunk.outbound_allow.`}
      secret="client_secret"
      initial={{ ...(old ?? blankProvider), client_secret: "" }}
      check={({ name }) =>
        old
          ? unchanged({ sql: providers }, old)
          : replaces(`the provider ${name}`, "SELECT FROM pg_datapunk.auth_options WHERE name = 'provider.' || $1", name)
      }
      inputs={(bind) => (
        <>
          {!old && (
            <Input
              label="Name"
              required
              suggestions={["google", "github", "gitlab", "apple", "azure", "linkedin_oidc", "slack_oidc"]}
              {...bind.name}
            />
          )}
          <Input label="Client ID" required {...bind.client_id} />
          <Input
            label="Client secret"
            type="password"
            hint={old && "Leave it empty to keep it, unless you change the URL."}
            {...bind.client_secret}
          />
          <Input label="Issuer URL" placeholder="not needed for the suggested providers" {...bind.url} />
          <Input label="Further scopes" {...bind.scopes} />
        </>
      )}
      sql={(values) => values.name && values.client_id && `SELECT ${builtin("set_auth_provider", values)}`}
    />
  );
}

export function SignInOptions() {
  return (
    <Await value={useRows<"name" | "type" | "value">({ sql: options })}>
      {(rows) => {
        const callback = `${rows.find((row) => row.name === "api_url")?.value}/auth/v1/callback`;
        return (
          <>
            <Options rows={rows} />
            <Report
              title="Providers"
              sql={providers}
              empty="There is no OAuth or OpenID Connect provider."
              tools={<SetProvider callback={callback} />}
              columns={{
                name: "Name",
                client_id: "Client ID",
                url: "URL",
                scopes: "Scopes",
                trust_email: ["Trusts addresses", flag],
                skip_nonce_check: ["Skips the nonce", flag],
              }}
              actions={(provider) => (
                <>
                  <SetProvider old={provider} callback={callback} />
                  <Action label="Remove" kind="danger" sql={() => `SELECT ${builtin("drop_auth_provider", { name: provider.name })}`} />
                </>
              )}
            />
          </>
        );
      }}
    </Await>
  );
}
