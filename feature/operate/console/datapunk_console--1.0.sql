CREATE SCHEMA datapunk_console;

CREATE TABLE datapunk_console.queries (
  owner regrole,
  name text,
  query text NOT NULL,
  chart jsonb,
  dashboard text,
  saved_at timestamptz NOT NULL DEFAULT now(),
  inherited boolean NOT NULL DEFAULT false,
  PRIMARY KEY (owner, name)
);

-- A dashboard runs its queries as their owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_console.queries ENABLE ROW LEVEL SECURITY;

CREATE TABLE datapunk_console.dashboards (
  id bigserial PRIMARY KEY,
  owner regrole NOT NULL,
  name text NOT NULL,
  settings jsonb NOT NULL DEFAULT '{}',
  UNIQUE (owner, name)
);
ALTER TABLE datapunk_console.dashboards ENABLE ROW LEVEL SECURITY;

CREATE FUNCTION datapunk_console.move_panels() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$ BEGIN
  UPDATE datapunk_console.queries SET owner = NEW.owner, dashboard = NEW.name WHERE owner = OLD.owner AND dashboard = OLD.name;
  RETURN NEW;
END $$;
CREATE TRIGGER move_panels AFTER UPDATE ON datapunk_console.dashboards FOR EACH ROW
  WHEN (OLD.owner <> NEW.owner OR OLD.name <> NEW.name) EXECUTE FUNCTION datapunk_console.move_panels();

-- REASSIGN OWNED must not make a query run unseen with the rights of its new owner.
CREATE FUNCTION datapunk_console.mark_inherited() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.inherited := true; RETURN NEW; END $$;
CREATE TRIGGER mark_inherited BEFORE UPDATE ON datapunk_console.queries FOR EACH ROW
  WHEN (OLD.owner <> NEW.owner) EXECUTE FUNCTION datapunk_console.mark_inherited();
REVOKE ALL ON FUNCTION datapunk_console.move_panels, datapunk_console.mark_inherited FROM PUBLIC;

-- The OID of a dropped role may be another role's where the dump is restored.
SELECT pg_extension_config_dump('datapunk_console.queries', 'WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles)');
