CREATE ROLE anon;
CREATE ROLE authenticated;
CREATE SCHEMA auth;
CREATE FUNCTION auth.uid() RETURNS text STABLE RETURN current_setting('request.jwt.claims')::json ->> 'sub';

CREATE TABLE notes (
    id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    owner text NOT NULL DEFAULT auth.uid(),
    body text NOT NULL
);
ALTER TABLE notes ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY FULL;
CREATE POLICY own ON notes USING (owner = auth.uid());
GRANT SELECT, INSERT, UPDATE, DELETE ON notes TO authenticated;

CREATE EXTENSION pg_graphql;
CREATE PUBLICATION supabase_realtime FOR TABLE notes;
SELECT datapunk.expose_schema('public');
SELECT datapunk.configure_api(jwt_roles => '{authenticated}');
SELECT datapunk.set_jwt_secret(gen_random_uuid()::text || gen_random_uuid());
