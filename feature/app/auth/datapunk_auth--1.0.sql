CREATE SCHEMA datapunk_auth;

-- No view shows the column secret.
CREATE TABLE datapunk_auth.options (name text PRIMARY KEY, value jsonb NOT NULL, secret text);

CREATE TABLE datapunk_auth.mail (
  id bigserial PRIMARY KEY,
  created timestamptz NOT NULL DEFAULT now(),
  recipient text NOT NULL,
  template text NOT NULL,
  -- These four are erased when the mail has been sent or has failed.
  subject text,
  body text,
  link text,
  code text,
  state text NOT NULL, -- inbox, queued, sent or failed
  attempts int NOT NULL DEFAULT 0,
  due timestamptz NOT NULL DEFAULT now(),
  error text,
  installation text NOT NULL -- a copy of the database does not send its parent's mail
);

-- Row security without policies keeps pg_read_all_data and pg_write_all_data out.
ALTER TABLE datapunk_auth.options ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_auth.mail ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_auth.options', '');
