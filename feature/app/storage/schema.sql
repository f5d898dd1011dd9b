-- Each statement can be repeated, and accepts the schema of a restored Supabase project.
CREATE SCHEMA IF NOT EXISTS storage AUTHORIZATION supabase_storage_admin;

DO $$ BEGIN
  IF to_regtype('storage.buckettype') IS NULL THEN
    CREATE TYPE storage.buckettype AS ENUM ('STANDARD', 'ANALYTICS', 'VECTOR');
  END IF;
END $$;

CREATE TABLE IF NOT EXISTS storage.buckets (
  id text PRIMARY KEY,
  name text NOT NULL,
  owner uuid,
  created_at timestamptz DEFAULT now(),
  updated_at timestamptz DEFAULT now(),
  public boolean DEFAULT false,
  avif_autodetection boolean DEFAULT false,
  file_size_limit bigint,
  allowed_mime_types text[],
  owner_id text,
  type storage.buckettype NOT NULL DEFAULT 'STANDARD'
);
CREATE UNIQUE INDEX IF NOT EXISTS bname ON storage.buckets (name);

CREATE TABLE IF NOT EXISTS storage.objects (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  bucket_id text CONSTRAINT "objects_bucketId_fkey" REFERENCES storage.buckets,
  name text,
  owner uuid,
  created_at timestamptz DEFAULT now(),
  updated_at timestamptz DEFAULT now(),
  last_accessed_at timestamptz DEFAULT now(),
  metadata jsonb,
  path_tokens text[] GENERATED ALWAYS AS (string_to_array(name, '/')) STORED,
  version text,
  owner_id text,
  user_metadata jsonb
);
-- An older Supabase project lacks these.
ALTER TABLE storage.buckets ADD IF NOT EXISTS owner_id text, ADD IF NOT EXISTS type storage.buckettype NOT NULL DEFAULT 'STANDARD';
ALTER TABLE storage.objects ADD IF NOT EXISTS owner_id text, ADD IF NOT EXISTS user_metadata jsonb;
CREATE UNIQUE INDEX IF NOT EXISTS bucketid_objname ON storage.objects (bucket_id, name);
CREATE INDEX IF NOT EXISTS idx_objects_bucket_id_name ON storage.objects (bucket_id, name COLLATE "C");

DO $$ BEGIN
  IF to_regclass('storage.contents') IS NULL THEN -- later runs keep what a project has revoked
    GRANT USAGE ON SCHEMA storage TO anon, authenticated, service_role;
    GRANT SELECT, INSERT, UPDATE, DELETE ON storage.buckets, storage.objects TO anon, authenticated, service_role;
    ALTER TABLE storage.buckets ENABLE ROW LEVEL SECURITY;
    ALTER TABLE storage.objects ENABLE ROW LEVEL SECURITY;
  END IF;
END $$;

CREATE TABLE IF NOT EXISTS storage.contents (
  id uuid PRIMARY KEY,
  object_id uuid UNIQUE, -- null during the upload, and after the object was replaced or deleted
  source uuid NOT NULL,  -- the row that has the chunks: this one, unless it is a copy
  uploading_in oid,      -- the database of an unfinished upload
  resumable jsonb,       -- what the client has declared of a resumable upload
  size bigint NOT NULL,
  etag text,
  mimetype text,
  cache_control text,
  created_at timestamptz NOT NULL DEFAULT now()
) WITH (datapunk.organization = key);
CREATE INDEX IF NOT EXISTS contents_source_idx ON storage.contents (source);

CREATE TABLE IF NOT EXISTS storage.chunks (
  content_id uuid,
  number int,
  data bytea NOT NULL,
  PRIMARY KEY (content_id, number)
) WITH (datapunk.organization = key);

-- The service reads these as their owner.
ALTER TABLE storage.buckets NO FORCE ROW LEVEL SECURITY;
ALTER TABLE storage.objects NO FORCE ROW LEVEL SECURITY;
ALTER TABLE storage.contents NO FORCE ROW LEVEL SECURITY;
ALTER TABLE storage.chunks NO FORCE ROW LEVEL SECURITY;

UPDATE storage.contents c SET object_id = NULL WHERE object_id IS NOT NULL AND NOT EXISTS (SELECT FROM storage.objects o WHERE o.id = c.object_id);

-- A table that was dropped and restored has lost the foreign keys to it.
DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = 'storage.contents'::regclass AND conname = 'contents_object_id_fkey') THEN
    ALTER TABLE storage.contents ADD CONSTRAINT contents_object_id_fkey FOREIGN KEY (object_id) REFERENCES storage.objects ON UPDATE CASCADE ON DELETE SET NULL;
  END IF;
  IF NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = 'storage.chunks'::regclass AND conname = 'chunks_content_id_fkey') THEN
    ALTER TABLE storage.chunks ADD CONSTRAINT chunks_content_id_fkey FOREIGN KEY (content_id) REFERENCES storage.contents;
  END IF;
END $$;

ALTER TABLE storage.contents ENABLE ROW LEVEL SECURITY;
ALTER TABLE storage.chunks ENABLE ROW LEVEL SECURITY;
REVOKE ALL ON storage.contents, storage.chunks FROM PUBLIC, anon, authenticated, service_role;

CREATE OR REPLACE FUNCTION storage.foldername(name text) RETURNS text[] LANGUAGE sql IMMUTABLE PARALLEL SAFE
  AS $$ SELECT (string_to_array(name, '/'))[1:cardinality(string_to_array(name, '/')) - 1] $$;

CREATE OR REPLACE FUNCTION storage.filename(name text) RETURNS text LANGUAGE sql IMMUTABLE PARALLEL SAFE
  AS $$ SELECT split_part(nullif(name, ''), '/', -1) $$;

CREATE OR REPLACE FUNCTION storage.extension(name text) RETURNS text LANGUAGE sql IMMUTABLE PARALLEL SAFE
  AS $$ SELECT split_part(storage.filename(name), '.', -1) $$;

CREATE OR REPLACE FUNCTION storage.operation() RETURNS text LANGUAGE sql STABLE
  AS $$ SELECT current_setting('storage.operation', true) $$;

CREATE OR REPLACE FUNCTION storage.allow_only_operation(expected_operation text) RETURNS boolean LANGUAGE sql STABLE
  AS $$ SELECT (regexp_replace(storage.operation(), '^storage\.', '') = nullif(regexp_replace(expected_operation, '^storage\.', ''), '')) IS TRUE $$;

CREATE OR REPLACE FUNCTION storage.allow_any_operation(expected_operations text[]) RETURNS boolean LANGUAGE sql STABLE
  AS $$ SELECT EXISTS (SELECT FROM unnest(expected_operations) expected WHERE storage.allow_only_operation(expected)) $$;

CREATE OR REPLACE FUNCTION storage.get_size_by_bucket() RETURNS TABLE (size bigint, bucket_id text) LANGUAGE sql STABLE
  AS $$ SELECT sum((o.metadata->>'size')::bigint)::bigint, o.bucket_id FROM storage.objects o GROUP BY o.bucket_id $$;

-- A skip scan of the names that begin with a prefix, in byte order. With folders, all names that have a further slash yield one row without an
-- id. It returns at most max_rows rows that follow start_after, and in which the prefix is followed by search, in any case.
CREATE OR REPLACE FUNCTION storage.list_entries(bucket text, prefix text, folders boolean, descending boolean, start_after text, search text, max_rows bigint)
RETURNS TABLE (name text, id uuid, updated_at timestamptz, created_at timestamptz, last_accessed_at timestamptz, metadata jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
  low text := prefix;
  high text := prefix || chr(1114111);
  batch int := 1;
  rest text;
  page refcursor;
  fetched int;
BEGIN
  IF descending THEN
    high := least(high COLLATE "C", start_after);
  ELSIF folders AND start_after LIKE '%/' AND start_after <> prefix THEN
    low := greatest(low COLLATE "C", left(start_after, -1) || '0'); -- the character after the slash
  ELSE
    low := greatest(low COLLATE "C", start_after || chr(1));
  END IF;
  WHILE max_rows IS NULL OR max_rows > 0 LOOP
    IF descending THEN
      OPEN page FOR SELECT o.name, o.id, o.updated_at, o.created_at, o.last_accessed_at, o.metadata FROM storage.objects o
        WHERE o.bucket_id = bucket AND o.name COLLATE "C" >= low AND o.name COLLATE "C" < high ORDER BY o.name COLLATE "C" DESC LIMIT batch;
    ELSE
      OPEN page FOR SELECT o.name, o.id, o.updated_at, o.created_at, o.last_accessed_at, o.metadata FROM storage.objects o
        WHERE o.bucket_id = bucket AND o.name COLLATE "C" >= low AND o.name COLLATE "C" < high ORDER BY o.name COLLATE "C" LIMIT batch;
    END IF;
    fetched := 0;
    LOOP
      FETCH page INTO name, id, updated_at, created_at, last_accessed_at, metadata;
      EXIT WHEN NOT FOUND;
      fetched := fetched + 1;
      rest := substr(name, length(prefix) + 1);
      IF folders AND strpos(rest, '/') > 0 THEN
        rest := split_part(rest, '/', 1);
        name := prefix || rest || '/';
        id := NULL; updated_at := NULL; created_at := NULL; last_accessed_at := NULL; metadata := NULL;
      END IF;
      IF descending THEN
        high := name;
      ELSE
        low := CASE WHEN id IS NULL THEN prefix || rest || '0' ELSE name || chr(1) END;
      END IF;
      IF starts_with(lower(rest), lower(search)) THEN
        RETURN NEXT;
        max_rows := max_rows - 1;
      END IF;
      EXIT WHEN id IS NULL OR max_rows = 0;
    END LOOP;
    CLOSE page;
    EXIT WHEN fetched = 0;
    batch := CASE WHEN FOUND THEN fetched ELSE least(4 * batch, 1024) END; -- a folder has cut the batch short
  END LOOP;
END $$;

-- levels follows from the prefix.
CREATE OR REPLACE FUNCTION storage.search(prefix text, bucketname text, limits int DEFAULT 100, levels int DEFAULT 1, offsets int DEFAULT 0,
  search text DEFAULT '', sortcolumn text DEFAULT 'name', sortorder text DEFAULT 'asc')
RETURNS TABLE (name text, id uuid, updated_at timestamptz, created_at timestamptz, last_accessed_at timestamptz, metadata jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
  folder text := regexp_replace(coalesce(prefix, ''), '[^/]*$', '');
  descending boolean := lower(sortorder) = 'desc';
  by_time boolean := sortcolumn IN ('updated_at', 'created_at', 'last_accessed_at');
BEGIN
  RETURN QUERY SELECT rtrim(substr(e.name, length(folder) + 1), '/'), e.id, e.updated_at, e.created_at, e.last_accessed_at, e.metadata
    FROM storage.list_entries(bucketname, folder, true, descending, NULL, substr(coalesce(prefix, ''), length(folder) + 1) || coalesce(search, ''),
      CASE WHEN NOT by_time THEN limits::bigint + offsets END) WITH ORDINALITY e
    ORDER BY CASE WHEN descending THEN -1 ELSE 1 END * extract(epoch FROM
        CASE sortcolumn WHEN 'updated_at' THEN e.updated_at WHEN 'created_at' THEN e.created_at WHEN 'last_accessed_at' THEN e.last_accessed_at END) NULLS FIRST,
      e.ordinality
    LIMIT limits OFFSET offsets;
END $$;

CREATE OR REPLACE FUNCTION storage.update_updated_at_column() RETURNS trigger LANGUAGE plpgsql
  AS $$ BEGIN NEW.updated_at := now(); RETURN NEW; END $$;
CREATE OR REPLACE TRIGGER update_objects_updated_at BEFORE UPDATE ON storage.objects FOR EACH ROW EXECUTE FUNCTION storage.update_updated_at_column();

-- Foreign keys do nothing under session_replication_role = replica, which scripts set to get past Supabase's guard against deletions.
CREATE OR REPLACE FUNCTION storage.detach_content() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
  AS $$ BEGIN UPDATE storage.contents SET object_id = NULL WHERE object_id = OLD.id; RETURN NULL; END $$;
REVOKE ALL ON FUNCTION storage.detach_content() FROM PUBLIC;
ALTER FUNCTION storage.detach_content() OWNER TO supabase_storage_admin;
CREATE OR REPLACE TRIGGER detach_content AFTER DELETE ON storage.objects FOR EACH ROW EXECUTE FUNCTION storage.detach_content();
ALTER TABLE storage.objects ENABLE REPLICA TRIGGER detach_content;

GRANT ALL ON SCHEMA storage TO supabase_storage_admin;
ALTER TYPE storage.buckettype OWNER TO supabase_storage_admin;
ALTER TABLE storage.buckets OWNER TO supabase_storage_admin;
ALTER TABLE storage.objects OWNER TO supabase_storage_admin;
ALTER TABLE storage.contents OWNER TO supabase_storage_admin;
ALTER TABLE storage.chunks OWNER TO supabase_storage_admin;
